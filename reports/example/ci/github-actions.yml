# Checks the hit ratio and the speed of a cache in each pull request. Set the repository variable CACHEBENCH_URL to the URL of a release
# archive, such as cachebench-0.2.0-x86_64-linux.tar.gz. Commit the workload of docs/gates.md as bench/cache.yaml, and the results of a
# good run in bench/baseline:
#
#   cachebench run bench/cache.yaml --out bench/baseline
name: cache gate
on: pull_request

jobs:
  # With the same seed, hit ratios, surviving keys, evictions and memory are the same in every run. Errors fail every gate.
  exact:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - name: Fetch cachebench
        run: |
          curl --fail --silent --show-error --location "${{ vars.CACHEBENCH_URL }}" --output cachebench.tar.gz
          tar --extract --gzip --file cachebench.tar.gz --strip-components 2 --wildcards '*/bin/cachebench'
      # Errors in the workload also appear as annotations, and the result in the job summary.
      - name: Gate
        run: >
          ./cachebench gate bench/cache.yaml --baseline bench/baseline
          --objective "hit_ratio >= 60%"
          --junit gate.xml --out cache-report
      - name: Keep the report
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: cache-report
          path: |
            cache-report
            gate.xml

  # Measures both servers in alternating time slices. An inconclusive result passes, unless you add --strict.
  times:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - name: Fetch cachebench
        run: |
          curl --fail --silent --show-error --location "${{ vars.CACHEBENCH_URL }}" --output cachebench.tar.gz
          tar --extract --gzip --file cachebench.tar.gz --strip-components 2 --wildcards '*/bin/cachebench'
      # Replace this with the commands that build your server: ./server-old from the target branch, ./server-new from this one.
      - name: Build both servers
        run: |
          make
          cp src/redis-server server-new
          git switch --detach "origin/${{ github.base_ref }}"
          make
          cp src/redis-server server-old
          git switch --detach -
      - name: Gate
        run: >
          ./cachebench gate bench/cache.yaml
          --baseline spawn:./server-old --candidate spawn:./server-new
          --junit times.xml --out times-report
      - name: Keep the report
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: times-report
          path: |
            times-report
            times.xml
