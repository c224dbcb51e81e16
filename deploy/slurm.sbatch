#!/bin/bash
# Runs a workload in four parts on four nodes of a Slurm cluster. The report is written to the folder `reports`:
#
#   sbatch deploy/slurm.sbatch ycsb/workloada --target redis://HOST:6379
#
#SBATCH --job-name=cachebench
#SBATCH --nodes=4
#SBATCH --ntasks-per-node=1
#SBATCH --cpus-per-task=2
#SBATCH --time=15
#SBATCH --output=cachebench-%j.log
set -eu

# The parts meet at a server that part 1 starts on the first node. The password keeps the other users of the cluster out.
password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
export CACHEBENCH_MEET="redis://:$password@$(hostname):7000"

srun cachebench run "$@"
