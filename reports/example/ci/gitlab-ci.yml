# Checks the hit ratio and the speed of a cache in each merge request. Set the CI variable CACHEBENCH_URL to the URL of a release
# archive, such as cachebench-0.2.0-x86_64-linux.tar.gz. Commit the workload of docs/gates.md as bench/cache.yaml, and the results of a
# good run in bench/baseline:
#
#   cachebench run bench/cache.yaml --out bench/baseline
stages: [gate]

.cachebench:
  stage: gate
  image: debian:stable-slim
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  before_script:
    - apt-get update && apt-get install --yes --no-install-recommends ca-certificates curl
    - curl --fail --silent --show-error --location "$CACHEBENCH_URL" --output cachebench.tar.gz
    - tar --extract --gzip --file cachebench.tar.gz --strip-components 2 --wildcards '*/bin/cachebench'
  artifacts:
    when: always
    paths: [cache-report]
    reports:
      junit: gate.xml

# With the same seed, hit ratios, surviving keys, evictions and memory are the same in every run. Errors fail every gate.
exact:
  extends: .cachebench
  script:
    - >
      ./cachebench gate bench/cache.yaml --baseline bench/baseline
      --objective "hit_ratio >= 60%"
      --junit gate.xml --out cache-report

# Measures both servers in alternating time slices. An inconclusive result (exit code 4) is only a warning.
times:
  extends: .cachebench
  allow_failure:
    exit_codes: 4
  variables:
    GIT_DEPTH: 0
  script:
    # Replace this with the commands that build your server: ./server-old from the target branch, ./server-new from this one.
    - apt-get install --yes --no-install-recommends build-essential git pkg-config
    - |
      make
      cp src/redis-server server-new
      git switch --detach "$CI_MERGE_REQUEST_DIFF_BASE_SHA"
      make
      cp src/redis-server server-old
      git switch --detach -
    - >
      ./cachebench gate bench/cache.yaml --strict
      --baseline spawn:./server-old --candidate spawn:./server-new
      --junit gate.xml --out cache-report
