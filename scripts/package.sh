#!/usr/bin/env bash
# Builds packages in target/package, each with the program, its manual pages and shell completions:
#
#   cachebench-VERSION-MACHINE-SYSTEM.tar.gz    for the system on which it runs: linux or macos
#   cachebench_VERSION_ARCHITECTURE.deb         only on Linux; needs dpkg-deb
#   cachebench-VERSION-py3-none-PLATFORM.whl    needs Python with pip, which installs `wheel`
#
# On Linux, the program is linked statically, so it runs on every system with this processor architecture. The build needs glibc 2.36 or
# later.
set -euo pipefail
cd "$(dirname "$0")/.."

machine=$(uname -m | sed 's/^arm64$/aarch64/')
if [ "$(uname -s)" = Darwin ]; then
    system=macos target=$machine-apple-darwin
    platforms=("macosx_11_0_$(uname -m)")
    owner=(--uid 0 --gid 0)
    linker=(-C "link-arg=-Wl,-dead_strip")
else
    system=linux target=$machine-unknown-linux-gnu
    # The program is static, so it also runs on Alpine Linux.
    platforms=({manylinux_2_17,manylinux2014,musllinux_1_1}_"$machine")
    owner=(--owner 0 --group 0)
    export RUSTFLAGS="-C target-feature=+crt-static"
    # These options make the program smaller. Only on x86-64, Rust links with lld, which can merge equal functions.
    linker=(-C "link-arg=-Wl,-z,pack-relative-relocs")
    if [ "$machine" = x86_64 ]; then linker+=(-C "link-arg=-Wl,--icf=all"); fi
fi
program=target/$target/dist/cachebench
out=$PWD/target/package
files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT

archive() {
    local name=cachebench-$version-$machine-$system
    scripts/install.sh "$program" "$files/$name" >/dev/null
    install -d "$files/$name/share/doc/cachebench"
    install -m 644 README.md CHANGELOG.md LICENSE-* "$files/$name/share/doc/cachebench"
    tar --create --gzip "${owner[@]}" --file "$out/$name.tar.gz" --directory "$files" "$name"
}

debian_package() {
    local root=$files/deb doc=$files/deb/usr/share/doc/cachebench maintainer="The cachebench authors <noreply@github.com>"
    scripts/install.sh "$program" "$root/usr" >/dev/null
    mv "$root/usr/share/fish/vendor_completions.d" "$root/usr/share/fish/completions"
    mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
    install -D --mode 644 LICENSE-MIT "$doc/copyright"
    { echo; cat LICENSE-DEJAVU; } >>"$doc/copyright"
    install --mode 644 CHANGELOG.md "$doc"
    cat >"$doc/changelog" <<CHANGELOG
cachebench ($version) unstable; urgency=medium

  * The changes are listed in CHANGELOG.md.gz.

 -- $maintainer  $(date --rfc-email --reference CHANGELOG.md)
CHANGELOG
    gzip --best --no-name "$root"/usr/share/man/man1/* "$doc/changelog" "$doc/CHANGELOG.md"
    mkdir "$root/DEBIAN"
    cat >"$root/DEBIAN/control" <<CONTROL
Package: cachebench
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Installed-Size: $(du --summarize --block-size 1024 "$root/usr" | cut -f 1)
Section: database
Priority: optional
Description: benchmark for Redis, Valkey and compatible caches
 Runs workloads against a cache, and reports hit ratio, evictions, latency
 and memory.
CONTROL
    dpkg-deb --root-owner-group --build "$root" "$out" >/dev/null
}

python_wheel() {
    local unpacked=$files/cachebench-$version-$machine-$system root=$files/wheel/cachebench-$version
    mkdir -p "$root".data/{data,scripts} "$root.dist-info/licenses"
    cp "$unpacked/bin/cachebench" "$root.data/scripts"
    # The files in `data` go to the folder of the Python environment, beside `bin`.
    cp -R "$unpacked/share" "$root.data/data"
    cp LICENSE-* "$root.dist-info/licenses"
    printf '%s\n' "Metadata-Version: 2.1" "Name: cachebench" "Version: $version" \
        "Summary: $(sed -n 's/^description = "\(.*\)"/\1/p' Cargo.toml)" \
        "License: $(sed -n 's/^license = "\(.*\)"/\1/p' Cargo.toml)" >"$root.dist-info/METADATA"
    printf '%s\n' "Wheel-Version: 1.0" "Generator: cachebench" "Root-Is-Purelib: false" \
        "${platforms[@]/#/Tag: py3-none-}" >"$root.dist-info/WHEEL"
    "$python" -m wheel pack --dest-dir "$out" "$files/wheel"
}

# Before the long build, because this needs the network.
python3 -m venv target/wheel
python=$PWD/target/wheel/bin/python
"$python" -m pip install --quiet wheel

cargo rustc --profile dist --locked --target "$target" --bin cachebench -- "${linker[@]}"
version=$("$program" --version | cut -d ' ' -f 2)
rm -rf "$out"
mkdir -p "$out"

archive
if [ $system = linux ]; then
    if command -v dpkg-deb >/dev/null; then debian_package; else echo "SKIPPED: the Debian package: dpkg-deb is missing"; fi
fi
python_wheel
ls -l "$out"
