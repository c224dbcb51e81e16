#!/usr/bin/env bash
# The compiler with which scripts/test.sh builds the crates of this workspace. Cargo calls it with the path of rustc and its arguments.
set -euo pipefail

compiler=("$1")
shift
release_profile=$(grep -E "^${CARGO_PKG_NAME-} = [{] (opt-level|codegen-units)" "$(dirname "$0")/../Cargo.toml" || true)
# A release optimizes these libraries, but the tests spend less time in them than it takes to optimize them.
lightly_used='^cachebench-(capture|files|planning|proxy)$'
if [[ " $* " != *" --crate-type lib "* || " $* " == *" --print"* ]]; then
    # Clippy's compiler also produces the programs, so the code is not compiled again for the lints. It sees the code of the libraries in
    # their test programs.
    if [ -n "${CACHEBENCH_LINTS-}" ]; then compiler=(clippy-driver "${compiler[@]}"); fi
    # The tests start these programs thousands of times. At a fixed address, a program need not relocate its pointers at each start.
    if [[ $OSTYPE == linux* ]]; then compiler+=(-C relocation-model=static); fi
elif [[ $release_profile != *"opt-level = 0"* && ! ${CARGO_PKG_NAME-} =~ $lightly_used ]]; then
    # Optimizing pays for the other libraries that a release optimizes, in which most tests spend their time, but not for test programs. A
    # profile cannot tell them apart. Level 1 reuses the generic code of unoptimized crates, which is too slow for the hottest paths.
    case $release_profile in
        *'{ codegen-units = 1 }') level=2 ;;
        *'"z"'*) level=z ;;
        *) level=1 ;;
    esac
    # Assertions would be off at these levels; what Cargo says about them comes later and wins.
    compiler+=(-C "opt-level=$level" -C lto=off -C debug-assertions=on)
fi
# Huge pages save rustc's allocator many page faults.
if [ -d /sys/kernel/mm/transparent_hugepage ]; then export MALLOC_CONF=thp:always; fi
exec "${compiler[@]}" "$@"
