#!/usr/bin/env bash
# Builds the manual as a site with search, in target/site. It needs mdBook 0.5 or later.
#
#   scripts/site.sh [URL]    links to source files begin with URL, and otherwise lead into this folder
set -euo pipefail
cd "$(dirname "$0")/.."

command -v mdbook >/dev/null || { echo "mdbook is missing: cargo install mdbook, or install it from conda-forge" >&2; exit 1; }
sources=${1:-file://$PWD}
book=target/book
rm -rf $book
mkdir -p $book/src
cp docs/*.png docs/*.gif $book/src
cp docs/book.toml $book

# The pages link to source files by relative paths, which work in the repository but lie outside the site.
for page in docs/*.md; do sed "s|](\.\./|]($sources/|g" "$page" >"$book/src/${page#docs/}"; done
# The first page is the one list of the pages. mdBook wants that list without the descriptions.
{
    echo "[Overview](README.md)"
    sed -nE 's/^## (.*)/\n# \1\n/p; s/^(- \[.*\]\([^)]*\)):.*/\1/p' docs/README.md
} >$book/src/SUMMARY.md

mdbook build $book --dest-dir "$PWD/target/site"
