#!/usr/bin/env bash
# Runs a workload in several parts on the nodes of a Docker Swarm, and prints the common result:
#
#   deploy/swarm.sh 4 ycsb/workloada --target redis://HOST:6379
#
# Run it on a manager. The nodes need the image `cachebench`, or that in the variable IMAGE, and must reach this node at port 7000 (PORT),
# where the parts meet. The node that has run part 1 keeps the report in the volume `cachebench`.
set -euo pipefail

image=${IMAGE:-cachebench}
port=${PORT:-7000}
parts=$1
shift
job=cachebench-$$
password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')

host=$(docker info --format '{{.Swarm.NodeAddr}}')
docker run --detach --rm --name "$job" --publish "$port:6379" "$image" --requirepass "$password" >/dev/null
trap 'docker service rm "$job" >/dev/null 2>&1 || true; docker stop "$job" >/dev/null' EXIT

# Swarm replaces the slot 0 by the ID of the node, so cachebench needs that as well.
docker service create --quiet --detach --name "$job" \
    --mode replicated-job --replicas "$parts" --max-concurrent "$parts" --restart-condition none --no-resolve-image \
    --env CACHEBENCH_MEET="redis://:$password@$host:$port" --env CACHEBENCH_SIZE="$parts" --env 'CACHEBENCH_RUN={{.Service.ID}}' \
    --env 'CACHEBENCH_RANK={{.Task.Slot}}' --env 'CACHEBENCH_NODE={{.Node.ID}}' \
    --mount type=volume,source=cachebench,target=/data \
    "$image" cachebench run "$@" >/dev/null

states() { docker service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' "$job"; }
while [ "$(states | grep -cE '^(Complete|Failed|Rejected|Shutdown)')" -lt "$parts" ]; do sleep 1; done
docker service logs --raw "$job"
! states | grep -v '^Complete'
