#!/usr/bin/env bash
# Stands in for rustdoc under `cargo test --doc`, and writes the public interface of each crate as JSON into $CACHEBENCH_INTERFACE.
# `cargo doc` would first compile all dependencies once more, while the tests have built them already.
set -euo pipefail

arguments=()
for argument in "$@"; do
    if [ "$argument" != --test ]; then arguments+=("$argument"); fi
done
# The JSON output is unstable, and the variable allows it with a stable compiler.
RUSTC_BOOTSTRAP=1 exec rustdoc "${arguments[@]}" -Z unstable-options --output-format json --document-hidden-items --cap-lints allow \
    --out-dir "$CACHEBENCH_INTERFACE"
