name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

env:
  # The `rust-version` of Cargo.toml. Newer releases have more lints.
  RUSTUP_TOOLCHAIN: "1.95"
  # Everything is built once.
  CARGO_INCREMENTAL: 0

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      # macOS has libpcap. On Windows, build.rs finds none, and builds without it.
      - name: Install what the tests use
        if: runner.os == 'Linux'
        run: |
          sudo apt-get update
          sudo apt-get install -y jq libpcap-dev tcpdump tmux
      - run: cargo test --locked --no-fail-fast
      # Ubuntu 24.04 restricts them, and the tests of rootless containers need them.
      - name: Allow user namespaces
        if: runner.os == 'Linux'
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # Without root, `cargo test` has skipped these.
      - name: Test live capture
        if: runner.os == 'Linux'
        env:
          CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_RUNNER: sudo -E env -u SUDO_UID -u SUDO_GID
          KAFKASCOPE_NO_SKIP: 1
        run: "cargo test --locked --test cli -- live:: live_pid:: under_sudo"

  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update --component clippy,rustfmt
      - name: Install libpcap
        run: |
          sudo apt-get update
          sudo apt-get install -y libpcap-dev
      - run: cargo fmt --all --check
      - run: .ci/crates
      - run: cargo clippy --locked --workspace --all-targets -- -D warnings
      - run: cargo clippy --locked -p kafkascope --no-default-features -- -D warnings
      - run: RUSTDOCFLAGS='-D warnings' cargo doc --locked --no-deps
      - run: cargo package --locked
      - run: .ci/scripts "$RUNNER_TEMP/tools"

  real-broker:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - name: Install a client, and what the lab needs
        run: |
          sudo apt-get update
          sudo apt-get install -y kcat maven openjdk-17-jdk-headless
      - run: cargo build --locked
      - run: .ci/proxy target/debug/kafkascope tools/lab/lab.py
