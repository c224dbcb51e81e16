#!/usr/bin/env bash
# Tests the container image and the files in deploy/ with a Docker engine: the tutorial, a network partition, a rolling restart under load,
# and a run in several parts. PROGRAM is the program for the image:
#
#   scripts/docker.sh [PROGRAM]
#
# If no engine answers, root gets one of its own for the length of the tests. If there can be none, a line `SKIPPED: ...` gives the reason.
set -euo pipefail
cd "$(dirname "$0")/.."

program=${1:-target/debug/cachebench}
work=$(mktemp -d)
engine=

step() { printf '%3d s  %s\n' "$SECONDS" "$*"; }

skip() {
    echo "SKIPPED: tests with Docker: $*"
    exit 0
}

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

clean_up() {
    if [ -n "$engine" ]; then
        docker swarm leave --force >/dev/null 2>&1 || true
        docker ps --all --quiet | xargs --no-run-if-empty docker rm --force --volumes >/dev/null 2>&1 || true
        kill "$engine"
        wait "$engine" || true
    elif [ -e "$work/started" ]; then
        deploy/tutorial.sh remove >/dev/null 2>&1 || true
    fi
    rm -rf "$work"
}
trap clean_up EXIT

# Starts a Docker engine with its own folders and its own network, which has no connection to the outside.
start_engine() {
    [ "$(id -u)" = 0 ] || skip "no engine answers; start Docker, or run this script as root"
    command -v dockerd >/dev/null || skip "no engine answers; install one, for example with scripts/peers.sh"
    export DOCKER_HOST=unix://$work/docker.sock
    # shellcheck disable=SC2016 # the inner shell expands the arguments
    unshare --net sh -c 'ip link set lo up; exec "$@"' sh \
        dockerd --data-root "$work/data" --exec-root "$work/exec" --pidfile "$work/docker.pid" --host "$DOCKER_HOST" >"$work/docker.log" 2>&1 &
    engine=$!
    until docker version >/dev/null 2>&1; do
        kill -0 "$engine" 2>/dev/null || skip "dockerd does not start here: $(tail -n 1 "$work/docker.log")"
        sleep 0.1
    done
}

# Repeats a command until it succeeds, for up to a minute.
wait_for() {
    local end=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || fail "this command still fails after a minute: $*"
        sleep 0.2
    done
}

# Sends a command to a node, and follows redirections.
ask() {
    local node=$1
    shift
    docker exec "$node" redis-cli -e -c "$@" 2>/dev/null
}

is_synchronized_replica() {
    local info
    info=$(ask "$1" info replication)
    grep -q '^role:slave' <<<"$info" && grep -q '^master_link_status:up' <<<"$info"
}

# Whether a node serves requests and, if it is a replica, has the data of its master. Otherwise the next restart could lose writes.
is_ready() {
    local state
    state=$(ask "$1" cluster info && ask "$1" info replication)
    grep -q '^cluster_state:ok' <<<"$state" && grep -qE '^(role:master|master_link_status:up)' <<<"$state"
}

docker version >/dev/null 2>&1 || start_engine
if docker network inspect redis >/dev/null 2>&1; then skip "this engine already has a network called redis; run deploy/tutorial.sh remove"; fi

step "image"
deploy/image.sh "$program" cachebench:test >"$work/image.log" 2>&1 || fail "$(cat "$work/image.log")"
export IMAGE=cachebench:test
docker run --rm "$IMAGE" cachebench --version >"$work/first.log" 2>&1 || skip "containers do not start here: $(tail -n 1 "$work/first.log")"

step "tutorial"
touch "$work/started"
deploy/tutorial.sh >"$work/tutorial.log" 2>&1 || fail "$(cat "$work/tutorial.log")"
for line in 'slot \[12182\]' 'slot \[866\]' '^bar$' '^world$'; do
    grep -q "$line" "$work/tutorial.log" || fail "no line $line in: $(cat "$work/tutorial.log")"
done

# With the tutorial's timeout of five seconds, the following tests would take longer.
for node in redis-1 redis-2 redis-4 redis-5 redis-6; do docker exec "$node" redis-cli -e config set cluster-node-timeout 2000 >/dev/null; done

step "a node returns"
docker start redis-3 >/dev/null
wait_for is_synchronized_replica redis-3

step "partition"
docker network disconnect redis redis-1
wait_for ask redis-2 set hello moon
docker network connect redis redis-1
wait_for is_synchronized_replica redis-1
# It can have its new master's data before it reaches a majority of the masters again. Until then it replies CLUSTERDOWN.
wait_for is_ready redis-1
value=$(ask redis-1 get hello) || fail "redis-1 gives no value: $(docker exec redis-1 redis-cli cluster nodes 2>&1)"
[ "$value" = moon ] || fail "redis-1 has the value '$value', not that of its new master"

step "rolling restart under load"
cat >"$work/load.yaml" <<'YAML'
target: { endpoint: { url: "redis://redis-2:6379", cluster: true } }
keys: { count: 1k }
read_back: true
phases:
  - save: {}
  - mix: { operations: { get: 50%, set: 50% }, rate: 500/s, count: 6k }
expect: ["mix.operations > 3k", "read_back.lost == 0"]
YAML
docker run --name load --network redis --volume "$work/load.yaml:/load.yaml:ro" "$IMAGE" cachebench run /load.yaml >"$work/load.log" 2>&1 &
load=$!
has_load() { [ "$(docker exec redis-2 redis-cli dbsize)" -gt 300 ]; }
wait_for has_load
for node in redis-1 redis-2 redis-3 redis-4 redis-5 redis-6; do
    # A node that is killed after the usual 10 seconds, before it has saved its keys, would lose them.
    docker restart -t 60 "$node" >/dev/null
    wait_for is_ready "$node"
done
wait "$load" || fail "$(cat "$work/load.log")"
docker rm --volumes load >/dev/null

if [ -z "$engine" ]; then
    echo "SKIPPED: run in parts with Docker Swarm: it would change the settings of this engine"
else
    step "run in four parts with Docker Swarm"
    address=$(docker network inspect --format '{{(index .IPAM.Config 0).Gateway}}' redis)
    docker swarm init --advertise-addr "$address" >/dev/null
    docker run --detach --name cache --publish 7001:6379 "$IMAGE" >/dev/null
    wait_for ask cache ping
    deploy/swarm.sh 4 ycsb/workloadc --target "redis://$address:7001" --set keys.count=2k --set phases.run.count=5k --verbose >"$work/swarm.log" 2>&1 ||
        fail "$(cat "$work/swarm.log")"
    grep -q '^run  *5,000 ' "$work/swarm.log" || fail "the parts have not sent 5,000 requests together: $(cat "$work/swarm.log")"
fi

step "done"
