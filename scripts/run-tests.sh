#!/usr/bin/env bash
# Runs the tests whose lines from scripts/list-tests.sh are on the standard input, and prints their output and their times:
#
#   scripts/list-tests.sh | grep ' cli production::' | scripts/run-tests.sh PROCESSES
#
# Unlike Cargo, it runs several processes at a time. The tests of a program share one process. A test of the clock gets its own, because
# a program would start its tests in alphabetical order.
set -euo pipefail
cd "$(dirname "$0")/.."

# The file of a job has the name of a program, and then the names of its tests.
run_job() {
    local job=$1 words folder executable limit=(env)
    read -r -a words <"$job"
    IFS=$'\t' read -r _ folder executable < <(awk -v program="${words[0]}" '$1 == program' target/tests/programs.tsv)
    # The tests limit their own waits. This ends a program in which the tested code itself never returns; its output names the test.
    if command -v timeout >/dev/null; then limit=(timeout --foreground 90m); fi
    exec >"$job.log" 2>&1 </dev/null
    echo "Running ${words[0]}"
    cd "$folder" || return
    # `--report-time` is unstable, and the variable allows it. Tests often wait for servers, so there are more threads than processors.
    RUSTC_BOOTSTRAP=1 "${limit[@]}" "$executable" -Z unstable-options --report-time --show-output \
        --test-threads $((2 * $(getconf _NPROCESSORS_ONLN))) --exact "${words[@]:1}" && return
    echo "error: the test program ${words[0]} has ended with code $?"
    return 1
}
export -f run_job

# Counts the results every 15 seconds, until its input ends.
show_progress() {
    local total shown
    total=$(grep -c . "$jobs/list") || return 0
    # Bash 3 has the same exit code for a timeout and for the end of the input.
    while shown=$SECONDS && ! read -r -t 15 && ((SECONDS - shown >= 15)); do
        awk -v total="$total" '/^test .* \.\.\. / { ended++; failed += / FAILED/ }
            END { printf "%d of %d tests have ended, %d failed\n", ended, total, failed }' "$jobs"/*.log || true
    done
}

processes=${1:?the number of processes is missing}
jobs=$(mktemp -d target/tests/jobs.XXXXXX)
trap 'cat "$jobs"/*.log 2>/dev/null || true; rm -r "$jobs"' EXIT
cat >"$jobs/list"

# shellcheck disable=SC2016 # the inner shell expands the argument
awk -v jobs="$jobs" '
    $2 == "clock" || $4 != program { program = $4; words[++count] = program }
    { words[count] = words[count] " " $5 }
    END {
        for (i = 1; i <= count; i++) {
            job = sprintf("%s/%04d", jobs, i)
            print words[i] >job
            close(job)
            print job
        }
    }' "$jobs/list" | xargs -r -n 1 -P "$processes" bash -c 'run_job "$1"' bash | show_progress >&2
