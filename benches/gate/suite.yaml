keys: 10k
values: 100b
phases:
  - save: { pipeline: 100 }
  - mix: { name: get, operations: get, clients: 8, pipeline: 4, count: 20k }
  - mix: { name: set, operations: set, clients: 8, pipeline: 4, count: 20k }
  - mix: { name: hset, operations: { hset: { send: "HSET {key}:hash field {value}" } }, clients: 8, pipeline: 4, count: 20k }
  - mix: { name: mix, operations: { get: 88%, set: 10%, incr: { share: 2%, send: "INCR {key}:count" } }, clients: 8, pipeline: 4, count: 20k }
