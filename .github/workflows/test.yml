# Runs the tests on each system that has a release. Tests whose programs are missing on a runner print `SKIPPED`.
name: test
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable
      - run: scripts/test.sh --integrations
      - run: scripts/test.sh
        if: ${{ !cancelled() }}

  # scripts/test.sh installs the peers with apt-get, and tests the container image, which needs a program for Linux.
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable
      - name: Install the peers
        run: |
          brew install redis postgresql@17 openssl@3
          echo "$(brew --prefix openssl@3)/bin" >> "$GITHUB_PATH"
      - name: Test
        run: |
          # The defaults, 256 open files and 128 waiting connections, are too low for tests with many clients.
          ulimit -Sn 10240
          sudo sysctl kern.ipc.somaxconn=4096
          cargo test --locked --workspace --no-fail-fast -- --show-output
