#!/usr/bin/env bash
# Installs the programs for the tests if they are missing, and runs the checks. At the end, it lists the checks that were skipped on
# this machine, with the reason.
#
#   scripts/test.sh                  format, lints, and the tests that need at most Redis, Valkey and memcached
#   scripts/test.sh --integrations   all other tests: long ones, and those with Docker, a browser, proxies, PostgreSQL and frameworks
#   scripts/test.sh --quick          between edits: format, lints, and the short tests that need no server; installs nothing
#
# All three share one build. tests/groups.txt divides the tests among them.
set -euo pipefail
cd "$(dirname "$0")/.."

# `selection` matches lines of scripts/list-tests.sh.
case "$*" in
    "") suite=core selection='^core ' ;;
    --integrations) suite=integrations selection='^integrations ' ;;
    --quick) suite=quick selection='^core untimed quick ' ;;
    *) echo "usage: scripts/test.sh [--integrations | --quick]" >&2; exit 2 ;;
esac

out=target/tests/$suite
log=$out/test.log
skipped=$out/skipped.log
rm -rf "$out"
mkdir -p "$out"
: >"$skipped"

step() { printf '\n== %s (at %d s)\n' "$*" "$SECONDS"; }
skip() { echo "SKIPPED: $*" | tee -a "$skipped"; }
# `SKIPPED:` can follow other output on the same line. Several tests can have the same reason, which is listed once.
note_skipped() { grep -oE 'SKIPPED: .*' "$1" | sort -u >>"$skipped" || true; }

command -v cargo >/dev/null || { echo "cargo is missing: install Rust 1.90 or later (https://rustup.rs)" >&2; exit 1; }

export PATH="$PWD/target/peers/bin:$PATH"
export RUSTC_WORKSPACE_WRAPPER=$PWD/scripts/test-compiler.sh
if command -v clippy-driver >/dev/null && clippy-driver --version >/dev/null 2>&1; then
    export CACHEBENCH_LINTS=1
else
    skip "lints: the component is missing; rustup component add clippy"
fi

# With `--package` instead of `--workspace`, dependencies would have other features, and would be built again.
cargo_test=(cargo test --locked --workspace)
# Data for incremental builds take a quarter of the time for building. CARGO_INCREMENTAL=1 turns them on.
cargo_test+=(--config profile.dev.incremental=false)
# Debug assertions make the standard library check each of its own pointers. The server has unsafe code, and keeps them.
cargo_test+=(--config profile.dev.debug-assertions=false)
for crate in embedded-server eviction; do cargo_test+=(--config "profile.dev.package.$crate.debug-assertions=true"); done
export CACHEBENCH_ASSERTIONS=1
export CACHEBENCH_INTERFACE=$PWD/target/interface

install_peers() {
    case $suite in
        core) scripts/peers.sh --core ;;
        integrations) scripts/peers.sh ;;
    esac | tee "$out/peers.log"
    note_skipped "$out/peers.log"
}

lint() {
    if [ $suite = integrations ]; then return; fi
    if cargo fmt --version >/dev/null 2>&1; then
        cargo fmt --all --check
    else
        skip "cargo fmt: the component is missing; rustup component add rustfmt"
    fi

    if command -v python-tools >/dev/null; then
        # By default, ruff would take the crate in src/traffic for the Python module of that name.
        python-tools -m ruff check --quiet --no-cache --config 'src = ["."]' examples scripts tests
        python-tools -m ruff format --quiet --no-cache --check examples
        python-tools -m mypy --strict --no-error-summary --cache-dir target/mypy examples/shop/shop.py scripts/contents.py scripts/highest_rate.py scripts/pin_release.py scripts/policy_study.py
    else
        skip "ruff and mypy: scripts/peers.sh installs them"
    fi

    if command -v shellcheck >/dev/null; then
        shellcheck .ci/run scripts/*test*.sh scripts/package.sh scripts/peers.sh scripts/platforms.sh benches/gate/proxy.sh
    else
        skip "shellcheck: scripts/peers.sh installs it"
    fi

    if cargo deny --version >/dev/null 2>&1; then
        cargo deny --offline check licenses bans sources
    else
        skip "cargo deny (checks licences and banned crates of the dependencies): cargo install cargo-deny"
    fi
}

# Reads Cargo's messages, and names the latest crate from time to time.
show_built() {
    local message count=0 shown=$SECONDS artifact='"compiler-artifact".*"name":"([^"]*)"'
    while read -r message; do
        [[ $message =~ $artifact ]] || continue
        count=$((count + 1))
        if ((SECONDS - shown >= 15)); then
            echo "$count crates are built, the latest is ${BASH_REMATCH[1]}"
            shown=$SECONDS
        fi
    done
}

# Builds the test programs, and notes the name, the package's folder and the file of each.
build() {
    local targets=(--all-targets) tab=$'\t'
    if [ $suite = quick ]; then targets=(--lib --test pure --test tidy); fi
    { "${cargo_test[@]}" --quiet "${targets[@]}" --no-run --message-format json-render-diagnostics |
        tee "$out/build.json" | show_built >&3; } 2>&1 </dev/null | tee "$out/build.log"
    if [ -s "$out/build.log" ]; then
        echo "FAILED: the compiler has warnings"
        return 1
    fi
    grep -E '"kind":\["(lib|test)"\].*"executable":"' "$out/build.json" |
        sed -E 's|.*"manifest_path":"([^"]*)/Cargo.toml".*"name":"([^"]*)".*"executable":"([^"]*)".*|'"\2$tab\1$tab\3|" >target/tests/programs.tsv
}

# Runs the tests of this suite that meet a condition of awk, in a number of processes.
run_tests() { awk "{ stage = \$2; program = \$4 } $1" "$out/list" | scripts/run-tests.sh "$2"; }

# These checks use one processor or mostly wait, so they run beside the other tests.
serial_checks() {
    if [ $suite = integrations ]; then
        scripts/docker.sh
        return
    fi
    local status=0
    # `tidy` reads the public interface that rustdoc writes.
    RUSTDOC=$PWD/scripts/rustdoc-json.sh "${cargo_test[@]}" --quiet --doc || status=1
    run_tests 'stage == "untimed" && program == "tidy"' 1 || status=1
    if [ $suite = core ]; then "${cargo_test[@]}" --no-fail-fast --doc || status=1; fi
    return $status
}

step "peers, lints and build"
# Both sides run at the same time. Nothing goes through the pipe; it only makes Ctrl-C end both.
{ install_peers >&2; lint >&2; } | build 3>&1
if [ -x target/peers/bin/valkey-server ]; then export CACHEBENCH_VALKEY=$PWD/target/peers/bin/valkey-server; fi

status=0
# Only a whole build on Linux has every test that tests/groups.txt names.
if [ $suite != quick ] && [ "$(uname)" = Linux ]; then check=--check; else check=; fi
scripts/list-tests.sh $check | grep "$selection" >"$out/list" || status=1

step "tests (complete output, with times: $log)"
# Each commit has its own random test cases, so that a failure in CI can be repeated on other machines.
if commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
    export PROPTEST_RNG_SEED=$((16#$commit))
    echo "PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED"
fi
{ serial_checks >"$out/serial.log" 2>&1 </dev/null || { cat "$out/serial.log" >&2; false; }; } |
    run_tests 'stage == "untimed" && program != "tidy"' 3 >"$log" || status=1
cat "$out/serial.log" >>"$log"

if [ $suite = core ]; then
    step "raw pointers"
    scripts/miri.sh 2>&1 | tee "$out/miri.log" || status=1
    note_skipped "$out/miri.log"
fi

if [ $suite != quick ]; then
    step "tests that depend on the clock"
    # They mostly wait, so five at a time leave even two processors partly idle.
    run_tests 'stage == "clock"' 5 >>"$log" || status=1
fi

if [ "$status" != 0 ]; then
    step "failures"
    awk '/^failures:$/ { shown = 1 } /^test result: / { shown = 0 } shown' "$log"
    grep -E '^test .* \.\.\. FAILED|^error|^FAILED' "$log" || true
fi
note_skipped "$log"

step "skipped"
if [ -s "$skipped" ]; then cat "$skipped"; else echo "none"; fi
echo

# Adds up the results of all test programs and the skipped checks.
awk -v skipped="$(wc -l <"$skipped")" '
    /^test result: / { for (i = 2; i <= NF; i++) { if ($i == "passed;") passed += $(i - 1); if ($i == "failed;") failed += $(i - 1); if ($i == "ignored;") skipped += $(i - 1) } }
    END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }' "$log" | tee "$out/summary"
exit "$status"
