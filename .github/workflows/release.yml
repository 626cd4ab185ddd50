# Publishes the release of a pushed tag. See deploy/manual/operations/packages.md. This workflow has never run.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

concurrency: release

env:
  RUSTUP_TOOLCHAIN: 1.95.0

jobs:
  client:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup toolchain install --profile minimal --no-self-update
      - run: cargo test --locked -p only1
      # Unlike the cross builds, these trust the certificates in the keychain.
      - if: runner.os == 'macOS'
        run: |
          rustup target add aarch64-apple-darwin x86_64-apple-darwin
          cargo xtask clients
          target/clients/only1-macos-aarch64 --version
      - if: runner.os == 'macOS'
        uses: actions/upload-artifact@v4
        with:
          name: native-clients
          path: target/clients
          if-no-files-found: error

  packages:
    needs: client
    runs-on: ubuntu-24.04
    # The server needs a C library as new as this system's, and the image takes this system's packages.
    container: rust:1.95.0-bookworm
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: native-clients
          path: target/native-clients
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update
          apt-get install --yes --no-install-recommends python3-venv
          rustup component add rust-src
          cargo install --locked cargo-audit@0.22.1
      - run: cargo xtask dist --tag "$GITHUB_REF_NAME" --clients target/native-clients
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/dist
          compression-level: 0
          if-no-files-found: error

  # Only this job can write or read the key, so the build scripts of the product's dependencies cannot.
  publish:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: release
          path: target/dist
      - run: |
          rustup toolchain install --profile minimal --no-self-update
          cargo build --locked -p xtask
      - env:
          GH_TOKEN: ${{ github.token }}
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          printenv GH_TOKEN | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          (umask 077 && printenv RELEASE_KEY > "$RUNNER_TEMP/release-key")
          cargo xtask publish --repository "$GITHUB_REPOSITORY" --sign-key "$RUNNER_TEMP/release-key"
