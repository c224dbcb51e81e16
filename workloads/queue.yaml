# yaml-language-server: $schema=schema.json
#
# How long does a job queue get in a burst, and do the workers catch up?
#
# The workers take up to 2,000 jobs per second from a list. For two seconds, 3,000 jobs per second arrive, and after that 1,000. So the
# queue grows to 2,000 jobs, and is empty again two seconds later. `stop_if` ends the run if the queue gets out of hand.
#
#   cachebench run queue.yaml
name: queue
question: How long does a job queue get in a burst, and do the workers catch up?
answer: [burst.peak_length, calm.final_length]
labels:
  metrics: { burst.peak_length: peak number of jobs in the burst, calm.final_length: number of jobs left at the end }
seed: 42

keys: { name: "jobs:{i}", count: 1 }
values: 100b

phases:
  - parallel:
      - mix: { name: burst, operations: { add: { send: "RPUSH {key} {value}" } }, rate: 3k/s, for: 2s }
      - mix: { name: workers, operations: { take: { send: "LPOP {key}" } }, rate: 2k/s, for: 2s }
  - parallel:
      - mix: { name: calm, operations: { add: { send: "RPUSH {key} {value}" } }, rate: 1k/s, for: 3s }
      - mix: { name: catch_up, operations: { take: { send: "LPOP {key}" } }, rate: 2k/s, for: 3s }

stop_if: [burst.peak_length > 100k]

expect:
  - burst.peak_length < 3000
  - calm.final_length < 100
