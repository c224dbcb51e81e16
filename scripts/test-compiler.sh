#!/usr/bin/env bash
# The compiler with which scripts/test.sh builds the crates of this workspace. Cargo calls it with the path of rustc and its arguments.
set -euo pipefail

compiler=("$1")
shift
release_profile=$(grep -E "^${CARGO_PKG_NAME-} = [{] (opt-level|codegen-units)" "$(dirname "$0")/../Cargo.toml" || true)
if [[ " $* " == *" --crate-type lib "* && " $* " != *" --print"* && $release_profile != *"opt-level = 0"* ]]; then
    # Optimizing pays for the libraries that a release optimizes, in which most tests spend their time, but not for their test programs. A
    # profile cannot tell them apart. Level 1 reuses the generic code of unoptimized crates, which is too slow for the hottest paths.
    if [[ $release_profile == *"{ codegen-units = 1 }" ]]; then level=2; else level=1; fi
    # Assertions would be off at these levels; what Cargo says about them comes later and wins.
    compiler+=(-C "opt-level=$level" -C lto=off -C debug-assertions=on)
elif [ -n "${CACHEBENCH_LINTS-}" ]; then
    # Clippy's compiler also produces the programs, so the code is not compiled again for the lints. It optimizes slowly, and sees the
    # code of the optimized libraries in their test programs.
    compiler=(clippy-driver "${compiler[@]}")
fi
exec "${compiler[@]}" "$@"
