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
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        script: [run, release]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update --component clippy,rustfmt
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      # The scripts would get them with micromamba, but the runner only has conda. The environment's other programs stay off
      # the PATH.
      - name: Install cargo-deny and actionlint
        if: matrix.script == 'run'
        run: |
          "$CONDA/bin/conda" create --quiet --yes --prefix "$RUNNER_TEMP/tools" --override-channels -c conda-forge \
            cargo-deny actionlint
          sudo ln -s "$RUNNER_TEMP"/tools/bin/{cargo-deny,actionlint} /usr/local/bin
      # Ubuntu 24.04 restricts them, and the tests of rootless containers need them.
      - name: Allow user namespaces
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # Some tests run as other users. For them, a closed folder in PATH turns "not found" into an error.
      - name: Let other users enter the home folder
        run: chmod o+x "$HOME"
      # As root, the scripts install their packages, and the tests can capture. Ubuntu's Chromium is a snap, which can't
      # read the pages in /tmp. The runner's XDG_CONFIG_HOME would override the HOME that tests give to other users.
      - name: Run .ci/${{ matrix.script }}
        env:
          SCRIPT: .ci/${{ matrix.script }}
          CHROMIUM: /usr/bin/google-chrome
        run: |
          git config --global --add safe.directory "$PWD"
          sudo -E env -u SUDO_UID -u SUDO_GID -u XDG_CONFIG_HOME "PATH=$PATH" "HOME=$HOME" "$SCRIPT"

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      # macOS has libpcap. On Windows, build.rs finds none, and builds without it.
      - run: cargo test --locked --no-fail-fast
