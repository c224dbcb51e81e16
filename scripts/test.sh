#!/usr/bin/env bash
# Runs all checks: installs the servers and clients for the tests if they are missing, checks format and lints, and runs all tests. At
# the end, it lists the checks that were skipped on this machine, with the reason.
#
#   scripts/test.sh [--quick]
#
# --quick is for the time between edits: format, lints, and the tests that are short and need no server. It installs nothing.
set -euo pipefail
cd "$(dirname "$0")/.."

case "$*" in
    "") is_quick=false ;;
    --quick) is_quick=true ;;
    *) echo "usage: scripts/test.sh [--quick]" >&2; exit 2 ;;
esac

log=target/test.log
skipped=target/skipped.log
mkdir -p target
: >"$skipped"

step() { printf '\n== %s\n' "$*"; }
skip() { echo "SKIPPED: $*" | tee -a "$skipped"; }
# `SKIPPED:` can follow other output on the same line. Several tests can have the same reason, which is listed once.
note_skipped() { grep -oE 'SKIPPED: .*' "$1" | sort -u >>"$skipped" || true; }

command -v cargo >/dev/null || { echo "cargo is missing: install Rust 1.90 or later (https://rustup.rs)" >&2; exit 1; }

if ! $is_quick; then
    step "peers"
    scripts/peers.sh | tee target/peers.log
    note_skipped target/peers.log
fi
export PATH="$PWD/target/peers/bin:$PATH"
if [ -x target/peers/bin/valkey-server ]; then export CACHEBENCH_VALKEY=$PWD/target/peers/bin/valkey-server; fi

step "format"
if cargo fmt --version >/dev/null 2>&1; then
    cargo fmt --all --check
else
    skip "cargo fmt: the component is missing; rustup component add rustfmt"
fi

if command -v python-tools >/dev/null; then
    python-tools -m ruff check --quiet --no-cache examples scripts tests
    python-tools -m ruff format --quiet --no-cache --check examples
    python-tools -m mypy --strict --no-error-summary --cache-dir target/mypy examples/shop/shop.py scripts/contents.py scripts/highest_rate.py scripts/pin_release.py
else
    skip "ruff and mypy: scripts/peers.sh installs them"
fi

if cargo deny --version >/dev/null 2>&1; then
    cargo deny --offline check licenses bans sources
else
    skip "cargo deny (checks licences and banned crates of the dependencies): cargo install cargo-deny"
fi

step "build"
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

if $is_quick; then programs=(--lib --test pure --test tidy); else programs=(--all-targets); fi
"${cargo_test[@]}" --quiet "${programs[@]}" --no-run 2>&1 | tee target/build.log
if [ -s target/build.log ]; then
    echo "FAILED: the compiler has warnings"
    exit 1
fi

step "public interface"
export CACHEBENCH_INTERFACE=$PWD/target/interface
RUSTDOC=$PWD/scripts/rustdoc-json.sh "${cargo_test[@]}" --quiet --doc

step "tests (complete output: $log)"
# Each commit has its own random test cases, so that a failure in CI can be repeated on other machines.
if commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
    export PROPTEST_RNG_SEED=$((16#$commit))
    echo "PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED"
fi
threads=$((2 * $(getconf _NPROCESSORS_ONLN)))
options=(--show-output --test-threads "$threads")
if $is_quick; then
    for slow in fuzz_smoke:: traces:: _panics damaged_recordings:: traffic::distribution:: origin::postgres:: sizing::; do options+=(--skip "$slow"); done
fi
# The tests limit their own waits. This ends a test program in which the tested code itself never returns; its output names the test.
if command -v timeout >/dev/null; then cargo_test+=(--config 'target."cfg(unix)".runner=["timeout", "--foreground", "90m"]'); fi
run_tests() { "${cargo_test[@]}" --no-fail-fast "$@" -- "${options[@]}" 2>&1 </dev/null; }

first_group() {
    if $is_quick; then run_tests --test pure --test tidy; else run_tests --test cli; fi
}

second_group() {
    local status=0
    run_tests --lib || status=$?
    if $is_quick; then return $status; fi
    run_tests --test pure --test tidy --test node --test cluster --test policies || status=$?
    run_tests --doc || status=$?
    scripts/docker.sh >target/docker.log 2>&1 || status=$?
    return $status
}

third_group() {
    if ! $is_quick; then run_tests --test drive; fi
}

status=0
# Tests often wait for servers. So three groups run at the same time, with more threads than there are processors. Nothing goes through the
# pipes; they only make Ctrl-C end all.
{ third_group >target/third.log; } | { second_group >target/second.log; } | first_group >"$log" || status=$?
cat target/second.log target/third.log >>"$log"
grep -E '^ +(Running|Doc-tests) |^test result: |^test .* \.\.\. FAILED$|^error' "$log" || true
if [ "$status" != 0 ]; then
    step "failures"
    awk '/^failures:$/ { shown = 1 } /^test result: / { shown = 0 } shown' "$log"
fi
note_skipped "$log"

if ! $is_quick; then
    step "containers"
    cat target/docker.log
    note_skipped target/docker.log

    step "raw pointers"
    scripts/miri.sh 2>&1 | tee target/miri.log || status=1
    note_skipped target/miri.log
fi

step "skipped"
if [ -s "$skipped" ]; then cat "$skipped"; else echo "none"; fi

# Adds up the results of all test programs and the skipped checks.
awk -v skipped="$(wc -l <"$skipped")" '
    /^test result: / { for (i = 2; i <= NF; i++) { if ($i == "passed;") passed += $(i - 1); if ($i == "failed;") failed += $(i - 1); if ($i == "ignored;") skipped += $(i - 1) } }
    END { printf "\n%d passed, %d failed, %d skipped\n", passed, failed, skipped }' "$log"
exit "$status"
