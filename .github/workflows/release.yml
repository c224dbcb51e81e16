# Publishes the packages and the container images of a tag such as v0.2.0, with their checksums.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-latest, image: image }
          - { runner: ubuntu-24.04-arm, image: aarch64-image }
          - { runner: macos-latest }
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable
      - name: Check that the tag is the version of the program
        run: grep -x "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Build the packages
        run: scripts/package.sh
      - name: Run the main example with the packaged program
        run: |
          tar xzf target/package/*.tar.gz --strip-components 1 --directory "$RUNNER_TEMP"
          "$RUNNER_TEMP/bin/cachebench" run lru_flood.yaml --out "$RUNNER_TEMP/report"
      - name: Build the container image
        if: matrix.image
        run: |
          deploy/image.sh
          docker save cachebench | gzip > "target/package/cachebench-${GITHUB_REF_NAME#v}-${{ matrix.image }}.tar.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: target/package

  release:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - name: Publish them
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum -- * > "$RUNNER_TEMP/SHA256SUMS"
          gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes -- * "$RUNNER_TEMP/SHA256SUMS"
