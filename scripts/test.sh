#!/usr/bin/env bash
# Installs the programs for the tests if they are missing, and runs the checks. At the end, it lists the checks that were skipped on
# this machine, with the reason.
#
#   scripts/test.sh                  format, lints, and the tests that need at most Redis, Valkey and memcached
#   scripts/test.sh --integrations   all other tests: long ones, and those with Docker, a browser, proxies, PostgreSQL and frameworks
#   scripts/test.sh --quick          between edits: format, lints, and the short tests that need no server; installs nothing
#
# All three share one build. .config/nextest.toml divides the tests among them. They run with cargo-nextest, or with `cargo test` if it
# cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."

case "$*" in
    "") suite=core profile=default ;;
    --integrations) suite=integrations profile=integrations ;;
    --quick) suite=quick profile=quick ;;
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
note_skipped() { grep -ohE 'SKIPPED: [^<]*' "$@" | sed "s/&apos;/'/g; s/&quot;/\"/g" | sort -u >>"$skipped" || true; }

command -v cargo >/dev/null || { echo "cargo is missing: install Rust 1.100 or later (https://rustup.rs)" >&2; exit 1; }

export PATH="$PWD/target/peers/bin:$PATH"
export RUSTC_WORKSPACE_WRAPPER=$PWD/scripts/test-compiler.sh
if command -v clippy-driver >/dev/null && clippy-driver --version >/dev/null 2>&1; then
    export CACHEBENCH_LINTS=1
else
    skip "lints: the component is missing; rustup component add clippy"
fi

# With `--package` instead of `--workspace`, dependencies would have other features, and would be built again.
options=(--locked --workspace)
# Data for incremental builds take a quarter of the time for building. CARGO_INCREMENTAL=1 turns them on.
options+=(--config profile.dev.incremental=false)
# Debug assertions make the standard library check each of its own pointers. The server has unsafe code, and keeps them.
options+=(--config profile.dev.debug-assertions=false)
for crate in embedded-server eviction; do options+=(--config "profile.dev.package.$crate.debug-assertions=true"); done
if [ $suite = quick ]; then programs=(--lib --test pure --test tidy); else programs=(--lib --tests); fi
export CACHEBENCH_ASSERTIONS=1
# Clearing huge pages takes a sixth of the CPU time of a short run. The long tests keep the allocator as users have it.
if [ $suite != integrations ]; then export MIMALLOC_ALLOW_THP=0; fi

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
        shellcheck .ci/run scripts/*test*.sh scripts/package.sh scripts/peers.sh scripts/pictures.sh scripts/platforms.sh scripts/site.sh \
            benches/gate/proxy.sh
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

build() {
    local targets=(--all-targets)
    if [ $suite = quick ]; then targets=("${programs[@]}"); fi
    { cargo test "${options[@]}" --quiet "${targets[@]}" --no-run --message-format json-render-diagnostics |
        show_built >&3; } 2>&1 </dev/null | tee "$out/build.log"
    if [ -s "$out/build.log" ]; then
        echo "FAILED: the compiler has warnings"
        return 1
    fi
    if [ $suite != integrations ]; then cargo test "${options[@]}" --quiet --doc >&3; fi
}

# Prints the first filter after the given line of the configuration.
filter_after() {
    awk -v line="$1" '$0 == line { found = 1 }
        found && /"""/ { sub(/^.*= """|"""$/, ""); print; if (++quotes == 2) exit; next }
        quotes == 1' .config/nextest.toml
}
names_in() { sed -n 's/^[ |]*test(\(.*\))$/\1/p'; }

nextest() { cargo nextest "$1" "${options[@]}" "${programs[@]}" --profile $profile --cargo-quiet "${@:2}" </dev/null; }

# Fails if the configuration names a test that does not exist, so that a renamed test cannot leave its group unnoticed.
check_names() {
    local name status=0
    nextest list --ignore-default-filter --run-ignored all >"$out/all-tests"
    for name in $(names_in <.config/nextest.toml); do
        grep -qF "$name" "$out/all-tests" || { echo "FAILED: .config/nextest.toml: no test's name contains $name" && status=1; }
    done
    return $status
}

# Runs the tests of this suite that match a filter, and adds their number to the log in the words of `cargo test`.
run_with_nextest() {
    local name=$1 filter="($selection) & ($2)" threads=$3 status=0 report=target/nextest/$profile/junit.xml
    rm -f $report
    nextest run --filterset "$filter" --test-threads "$threads" || status=1
    mv $report "$out/$name.xml"
    awk -v ignored="$(nextest list --filterset "$filter" --run-ignored only | grep -c ::)" '/<testcase / { tests++ } /<(failure|error) / { failed++ }
        END { printf "test result: %d passed; %d failed; %d ignored;\n", tests - failed, failed, ignored }' "$out/$name.xml" >>"$log"
    note_skipped "$out/$name.xml"
    return $status
}

# Runs the whole suite, one program after another. It has only a thread for each processor, so the tests of the clock need not wait.
run_with_cargo() {
    local name filters=()
    for name in $(names_in <<<"$core"); do
        if [ $suite = integrations ]; then filters+=("$name"); else filters+=(--skip "$name"); fi
    done
    if [ $suite = quick ]; then
        # Leaving out a package would change the features of dependencies, so its slow tests run too.
        for name in $(filter_after '[profile.quick]' | names_in); do filters+=(--skip "$name"); done
    fi
    cargo test "${options[@]}" "${programs[@]}" --no-fail-fast -- --show-output "${filters[@]}" </dev/null 2>&1 | tee -a "$log" |
        grep --line-buffered -E '^ +Running |^test result: '
}

# These checks use one processor or mostly wait, so they run beside the tests.
serial_checks() {
    case $suite in
        core) cargo test "${options[@]}" --no-fail-fast --doc ;;
        integrations) scripts/docker.sh ;;
    esac
}

step "peers, lints and build"
# Both sides run at the same time. Nothing goes through the pipe; it only makes Ctrl-C end both.
{ install_peers >&2; lint >&2; } | build 3>&1
if [ -x target/peers/bin/valkey-server ]; then export CACHEBENCH_VALKEY=$PWD/target/peers/bin/valkey-server; fi

status=0
core=$(filter_after '[profile.default]')
clock=$(filter_after 'test-group = "clock"')
if [ $suite = integrations ]; then selection="not ($core)"; else selection=$core; fi
if cargo nextest show-config version >/dev/null 2>&1; then runner=nextest; else runner=cargo; fi
# Only a whole build on Linux has every test that the configuration names.
if [ $runner = nextest ] && [ $suite != quick ] && [ "$(uname)" = Linux ]; then check_names || status=1; fi

run_untimed() {
    # Tests often wait for servers, so there are more of them at a time than processors.
    if [ $runner = nextest ]; then run_with_nextest untimed "not ($clock)" $((3 * $(getconf _NPROCESSORS_ONLN))); else run_with_cargo; fi
}

step "tests, with $runner (their output is kept in $out)"
# Each commit has its own random test cases, so that a failure in CI can be repeated on other machines.
if commit=$(git rev-parse --short=12 HEAD 2>/dev/null); then
    export PROPTEST_RNG_SEED=$((16#$commit))
    echo "PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED"
fi
{ serial_checks >"$out/serial.log" 2>&1 </dev/null || { cat "$out/serial.log" >&2; false; }; } | run_untimed || status=1
cat "$out/serial.log" >>"$log"

if [ $suite = core ]; then
    step "raw pointers"
    scripts/miri.sh 2>&1 | tee "$out/miri.log" || status=1
    note_skipped "$out/miri.log"
fi

if [ $runner = nextest ] && [ $suite != quick ]; then
    step "tests that depend on the clock"
    # Their group in the configuration limits how many run at a time.
    run_with_nextest clock "$clock" 16 || status=1
fi

if [ "$status" != 0 ]; then
    step "failures"
    awk '/^failures:$/ { shown = 1 } /^test result: / { shown = 0 } shown' "$log"
    grep -E '^test .* \.\.\. FAILED|^error|^FAILED' "$log" || true
    cat "$out"/*.xml 2>/dev/null | awk -F '"' '/<testcase / { test = $4 " " $2 } /<(failure|error) / { print "FAILED: " test }' || true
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
