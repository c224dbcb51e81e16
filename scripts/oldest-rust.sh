#!/usr/bin/env bash
# Checks that the program compiles with the oldest Rust that Cargo.toml promises. That version comes from rustup if it is installed
# there, and otherwise from conda-forge into target/peers.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
folder=$PWD/target/peers/rust-$version

if rustup toolchain list 2>/dev/null | grep -q "^$version"; then
    toolchain=$(rustup toolchain list | grep -om1 "^${version}[^ ]*")
    RUSTC=$(rustup which --toolchain "$toolchain" rustc)
elif command -v micromamba >/dev/null; then
    RUSTC=$folder/bin/rustc
    if ! "$RUSTC" --version >/dev/null 2>&1; then
        rm -rf "$folder"
        micromamba create --quiet --yes --prefix "$folder" --channel conda-forge "rust=$version"
    fi
else
    echo "Rust $version is missing: rustup toolchain install $version" >&2
    exit 1
fi

export RUSTC
"$RUSTC" --version
# Build scripts compile C even for a check. Nothing runs that code, so it need not be optimized.
CFLAGS="-O0 -g0" CARGO_INCREMENTAL=0 "$(dirname "$RUSTC")/cargo" check --quiet --locked --workspace --target-dir target/oldest-rust
echo "compiles with Rust $version"
