#!/usr/bin/env bash
# Prints one line for each test that scripts/test.sh has built last, with its groups from tests/groups.txt:
#
#   core|integrations  untimed|clock  quick|slow  PROGRAM  TEST
#
# With --check, it fails if a line of that file matches no test, so that a renamed test cannot leave its group unnoticed.
set -euo pipefail
cd "$(dirname "$0")/.."

while IFS=$'\t' read -r program _ executable; do
    "$executable" --list --format terse </dev/null | sed -n "s/^\(.*\): test$/$program \1/p"
done <target/tests/programs.tsv | awk -v option="${1-}" '
    NR == FNR {
        if (/^\[/) section = $1
        else if (/^[^#]/) { prefix[++count] = $1; group[count] = section }
        next
    }
    {
        suite = "core"; stage = "untimed"; speed = "quick"
        # The longest programs start first, so that none is left running alone.
        order = ($1 ~ /^(cli|drive)$/) ? -2 : ($1 ~ /^(pure|node|cluster|embedded_server)$/) ? -1 : 0
        for (i = 1; i <= count; i++) {
            if (index($1 "::" $2, prefix[i]) != 1) continue
            is_used[i] = 1
            if (group[i] == "[integrations]" || group[i] == "[long]") suite = "integrations"
            if (group[i] == "[clock]") { stage = "clock"; order = i }
            if (group[i] == "[slow]") speed = "slow"
        }
        print order, suite, stage, speed, $1, $2
    }
    END {
        for (i = 1; i <= count; i++) {
            if (is_used[i] || option != "--check") continue
            print "FAILED: tests/groups.txt: no test begins with " prefix[i] | "cat >&2"
            status = 1
        }
        exit status
    }' tests/groups.txt - | LC_ALL=C sort -n | cut -d ' ' -f 2-
