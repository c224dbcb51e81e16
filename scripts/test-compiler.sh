#!/usr/bin/env bash
# The compiler with which scripts/test.sh builds the crates of this workspace. Cargo calls it with the path of rustc and its arguments.
set -euo pipefail

compiler=("$1")
shift
# Clippy's compiler also produces the programs. With it, the code is compiled once and not twice.
if [ -n "${CACHEBENCH_LINTS-}" ]; then compiler=(clippy-driver "${compiler[@]}"); fi
# Optimizing pays for the libraries that a release optimizes, in which most tests spend their time, but not for their test programs. A
# profile cannot tell them apart. Assertions would be off at this level; what Cargo says about them comes later and wins.
if [[ " $* " == *" --crate-type lib "* && " $* " != *" --print"* ]] &&
    ! grep -q "^$CARGO_PKG_NAME = { opt-level = 0" "$(dirname "$0")/../Cargo.toml"; then
    compiler+=(-C opt-level=1 -C lto=off -C debug-assertions=on)
fi
exec "${compiler[@]}" "$@"
