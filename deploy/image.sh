#!/usr/bin/env bash
# Builds the container image `cachebench` from a program that has been built already. No other image is needed.
#
#   deploy/image.sh [PROGRAM] [IMAGE]
#
# Without PROGRAM, that of scripts/package.sh is used.
set -euo pipefail
cd "$(dirname "$0")/.."

program=$(realpath "${1:-target/$(uname -m)-unknown-linux-gnu/dist/cachebench}")
image=${2:-cachebench}
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT

scripts/install.sh "$program" "$context/usr" >/dev/null
install -D --mode 644 --target-directory "$context/usr/share/doc/cachebench" LICENSE-*
for name in docker-entrypoint redis-server redis-cli; do ln -s cachebench "$context/usr/bin/$name"; done
# With `docker run --user`, any user may write there.
mkdir -m 1777 "$context/tmp" "$context/data"
# A program that is not linked statically, such as a debug build, needs its libraries. ldd fails if there are none.
libraries=$(ldd "$program" 2>/dev/null | grep -o '/[^ ]*' || true)
if [ -n "$libraries" ]; then
    # shellcheck disable=SC2086 # one word for each library
    cp --parents --dereference $libraries "$context"
fi
docker build --quiet --tag "$image" --file deploy/Dockerfile "$context"
