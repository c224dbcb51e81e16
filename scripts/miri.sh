#!/usr/bin/env bash
# Runs the unit tests of modules with raw pointers under Miri, which detects undefined behaviour. It needs a nightly toolchain with
# Miri. If there is none, the script prints how to install it, and succeeds.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! cargo +nightly miri --version >/dev/null 2>&1; then
    echo "SKIPPED: Miri (raw pointers in the server's keyspace and collections): rustup toolchain install nightly --component miri,rust-src"
    exit 0
fi

# Entries are stored as integer addresses and converted back to pointers, which strict provenance does not allow. Proptest needs
# the current folder, which Miri hides unless isolation is disabled.
export MIRIFLAGS="-Zmiri-permissive-provenance -Zmiri-disable-isolation ${MIRIFLAGS:-}"
exec cargo +nightly miri test --locked --package embedded-server --lib -- \
    keyspace::slab keyspace::entry keyspace::defragmentation keyspace::stored_value types::thin system::byte_block
