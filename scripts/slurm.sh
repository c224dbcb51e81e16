#!/usr/bin/env bash
# Tries deploy/slurm.sbatch on a Slurm cluster of four nodes, which are emulated on this machine for the length of the test:
#
#   sudo apt-get install slurm-wlm munge
#   sudo scripts/slurm.sh [PROGRAM]
set -euo pipefail
cd "$(dirname "$0")/.."

program=$(realpath "${1:-target/debug/cachebench}")
nodes=4
port=26510
host=$(hostname -s)
work=$(mktemp -d)
chmod 755 "$work"
export SLURM_CONF=$work/slurm.conf

skip() {
    echo "SKIPPED: run in parts with Slurm: $*"
    exit 0
}

fail() {
    cat "$work/job.log"
    echo "FAILED: $*" >&2
    exit 1
}

# Ends the servers that have written their process IDs, and the cache.
clean_up() {
    local id ids
    ids=$(cat "$work"/*.pid 2>/dev/null || true)
    for id in $ids; do kill "$id" 2>/dev/null || true; done
    for id in $ids; do while kill -0 "$id" 2>/dev/null; do sleep 0.1; done; done
    rm -rf "$work"
}
trap clean_up EXIT

configure() {
    cat >"$SLURM_CONF" <<CONF
ClusterName=test
SlurmctldHost=$host(127.0.0.1)
SlurmctldPort=$port
SlurmUser=root
SlurmdUser=root
AuthInfo=socket=$work/munge.sock
CredType=cred/munge
StateSaveLocation=$work/state
SlurmdSpoolDir=$work/%n
SlurmctldPidFile=$work/slurmctld.pid
SlurmdPidFile=$work/%n.pid
SlurmctldLogFile=$work/slurmctld.log
SlurmdLogFile=$work/%n.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
SlurmdParameters=config_overrides
CommunicationParameters=NoInAddrAny,NoCtldInAddrAny
SrunPortRange=$((port + 100))-$((port + 200))
NodeName=n[1-$nodes] NodeHostname=$host NodeAddr=127.0.0.1 Port=[$((port + 1))-$((port + nodes))] CPUs=2
PartitionName=all Nodes=ALL Default=YES State=UP
CONF
}

start_cluster() {
    local node
    dd if=/dev/urandom of="$work/munge.key" bs=128 count=1 status=none
    chmod 400 "$work/munge.key"
    munged --force --key-file "$work/munge.key" --socket "$work/munge.sock" --pid-file "$work/munged.pid" --log-file "$work/munged.log" \
        --seed-file "$work/munge.seed"
    mkdir "$work/state"
    slurmctld -i
    for node in $(seq "$nodes"); do slurmd -N "n$node"; done
    until [ "$(sinfo --noheader --Node --states idle | wc -l)" = "$nodes" ]; do sleep 0.1; done
}

for needed in munged slurmctld slurmd; do
    command -v "$needed" >/dev/null || skip "$needed is missing; apt-get install slurm-wlm munge"
done
[ "$(id -u)" = 0 ] || skip "only root can emulate nodes"
"$program" run --help | grep -q -- --part || skip "this program has no option --part"

configure
start_cluster
mkdir "$work/bin"
ln -s "$program" "$work/bin/cachebench"
"$program" serve --port $((port + 300)) --maxmemory-policy allkeys-lru >"$work/cache.log" &
echo $! >"$work/cache.pid"
until "$program" redis-cli -p $((port + 300)) ping >/dev/null 2>&1; do
    kill -0 $!
    sleep 0.1
done

PATH=$work/bin:$PATH sbatch --wait --chdir "$work" --output "$work/job.log" deploy/slurm.sbatch "$PWD/workloads/ycsb/workloadc.yaml" \
    --target "redis://127.0.0.1:$((port + 300))" --set keys.count=10k --set phases.run.count=20k --verbose || fail "the job"
[ "$(find "$work/reports" -name recording.json | wc -l)" = 1 ] || fail "there is not exactly one recording"
grep -q '^run  *20,000 ' "$work/job.log" || fail "the parts have not sent 20,000 requests together"
grep -A 6 '^phase' "$work/job.log"
