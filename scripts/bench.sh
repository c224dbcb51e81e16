#!/usr/bin/env bash
# Compares cachebench with Redis, Valkey and other load generators. All programs are measured in the same run.
#
#   job        CPU time of lru_flood.yaml, beside the last release, which is built once
#   answers    CPU time of plans beside that job, and of the report of a long trace beside a short one
#   build      CPU time of the first build, beside that release; only on request
#   regressions  CPU time of every example and of the main commands, beside that release; only on request
#   long-log   memory of `simulate` and CPU time of `run` for a log of 2 million commands, beside that release; only on request
#   floor      CPU time per request of the server and the load generator, beside programs that only make system calls
#   names      how fast a CSV file with names is simulated, beside libCacheSim and a log of MONITOR
#   cpu        CPU time per operation of the embedded server, redis-server and valkey-server
#   server     the part of cpu with half GET and half SET, also beside Redis 8.8
#   flood      the part of cpu in which each write evicts a key or expires
#   memory     their memory per key for every type, and that of Redis 8.8
#   client     CPU time and memory of the load generators
#   loads      CPU time for clusters, TLS and other commands, beside valkey-benchmark; throughput on a cluster, also beside memtier_benchmark
#   memcached  CPU time per request on memcached, beside memtier_benchmark
#   lateness   CPU time and lateness of paced load, beside valkey-benchmark, a minimal client and the last release
#   few-cores  paced load with more threads than cores, and under a CPU quota beside valkey-benchmark
#   cluster    how fast clusters start, fail over and move hash slots
#   simulate   how fast traces are simulated, beside libCacheSim
#   proxy      CPU time per request of `cachebench record`, beside HAProxy
#   logs       how many commands of a log are read and executed per CPU second
#
# Arguments: [--rounds N] [--keys N] [--only TEXT] [NAME...]. Without names, everything is measured. --only selects commands of `regressions`.
# A round of `regressions` takes about half an hour. Check each command that it lists with more rounds, especially one that runs for a fixed
# time: it does more work when the machine is faster.
#
# `scripts/bench.sh replay` instead measures the errors of replays against applications on three real servers, for docs/methods.md.
# `plan` and `start` measure those of plans on Redis, in the steady state and at the start of a sale, for docs/methods.md.
# `warm`, `half`, `watch` and `ranking` measure those of `simulate` for a capture, for docs/methods.md.
# `stalls` measures how often the cause of a stall is named, and the limit across a network, for docs/methods.md.
# `study TRACE...` compares studies and Lua policies with libCacheSim, on at least two traces in oracleGeneral format with absolute paths.
#
# Further peers are taken from PATH, or from CACHEBENCH_MEMTIER (memtier_benchmark), CACHEBENCH_CACHECANNON (its program valkey-lab),
# CACHEBENCH_REDIS_BENCHMARK, CACHEBENCH_VALKEY_BENCHMARK, CACHEBENCH_CACHESIM and CACHEBENCH_MRC_PROFILER.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/peers.sh
if [[ ${1-} == study ]]; then
    cargo build --quiet --locked --release
    python3 -m venv target/peers/libcachesim
    target/peers/libcachesim/bin/pip install --quiet libcachesim==0.3.5
    exec target/peers/libcachesim/bin/python scripts/policy_study.py target/release/cachebench 3 "${@:2}"
fi
if [[ ${1-} == stalls ]]; then
    cargo build --quiet --locked --release
    for options in "--server "{redis-server,target/peers/bin/{redis8,valkey}-server} --closed --cluster; do
        echo "== $options"
        # shellcheck disable=SC2086 # An option and its value are two words.
        CB=target/release/cachebench tests/applications/score_stalls.py $options || [[ $? == 1 ]]
    done
    echo "== across a network"
    CB=target/release/cachebench tests/applications/score_network.py || [[ $? == 1 ]]
    exit
fi
case ${1-} in
replay) scorings=(redis:applications redis8:applications valkey:applications redis:further) ;;
plan) scorings=(redis:applications redis:further redis:held_out) ;;
start) scorings=(redis:days) ;;
warm) scorings=(redis:warm_applications) ;;
watch) scorings=(redis:watch_applications) ;;
ranking) scorings=(redis:mixed_types) ;;
half) scorings=(redis:high_hits valkey:high_hits) ;;
*) scorings=() ;;
esac
if ((${#scorings[@]} > 0)); then
    cargo build --quiet --locked --release
    export CB=target/release/cachebench REDIS8=target/peers/bin/redis8-server VALKEY=target/peers/bin/valkey-server
    for scoring in "${scorings[@]}"; do
        echo "== $scoring"
        # The exit code 1 says that a row is out of tolerance, which the table shows.
        tests/applications/score.py "$1" --cache target/applications --record-again --server "${scoring%:*}" \
            --applications "tests/applications/${scoring#*:}.py" || [[ $? == 1 ]]
    done
    exit
fi
scripts/cachesim.sh
# The load generators are also measured with 10,000 connections.
ulimit -n "$(ulimit -Hn)" 2>/dev/null || true
exec cargo bench --quiet --locked --bench peers -- "$@"
