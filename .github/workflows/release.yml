# Builds the files of a release, and publishes them if it runs for a tag. .ci/README.md has the steps before that.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  RUSTUP_TOOLCHAIN: "1.100"
  DEBIAN_MAINTAINER: ${{ vars.DEBIAN_MAINTAINER }}

jobs:
  # What is published can't be replaced, so mistakes have to show here.
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      actions: read
      contents: read
    outputs:
      version: ${{ steps.package.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - name: Read Cargo.toml
        id: package
        run: |
          cargo metadata --no-deps --format-version 1 >"$RUNNER_TEMP/metadata.json"
          jq -r '.packages[] | select(.name == "kafkascope") | "version=\(.version)"' "$RUNNER_TEMP/metadata.json" >>"$GITHUB_OUTPUT"
      - name: Check the version, the tests and what the packages say
        env:
          GH_TOKEN: ${{ github.token }}
          VERSION: ${{ steps.package.outputs.version }}
        run: |
          fail() { echo "$1" >&2 && exit 1; }
          if [ "$GITHUB_REF_TYPE" = tag ]; then
            [ "$GITHUB_REF_NAME" = "v$VERSION" ] || fail "the tag is $GITHUB_REF_NAME, but Cargo.toml has version $VERSION"
            passed=$(gh run list --workflow test.yml --commit "$GITHUB_SHA" --status success --json url --jq length)
            [ "$passed" != 0 ] || fail "the workflow test hasn't passed for this commit"
          fi
          grep -qF "## $VERSION" CHANGELOG.md || fail "CHANGELOG.md has no heading for version $VERSION"
          expected=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
          wrong=$(jq -r --arg url "$expected" '[.packages[] | select(.publish != [] and .repository != $url).name] | join(", ")' \
            "$RUNNER_TEMP/metadata.json")
          [ -z "$wrong" ] || fail "these crates need repository = \"$expected\" from [workspace.package]: $wrong"
          grep -qF 'cargo install --locked kafkascope' README.md || fail "README.md doesn't name the published packages"
          grep -qE '^[^<>]+ <[^<>@ ]+@[^<>@ ]+>$' <<<"$DEBIAN_MAINTAINER" ||
            fail "the repository needs the variable DEBIAN_MAINTAINER, in the form NAME <MAIL ADDRESS>"
      - name: Build each crate from its package
        run: cargo package --locked --workspace --exclude kafkascope-testing --exclude kafkascope-benches
      # One file serves all targets, so the tool is only built here.
      - name: Collect the licenses of the dependencies
        run: .ci/notices
      - uses: actions/upload-artifact@v7
        with:
          name: notices
          if-no-files-found: error
          path: LICENSE-THIRD-PARTY

  build:
    needs: check
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
          - { os: macos-latest, target: aarch64-apple-darwin }
          - { os: windows-latest, target: x86_64-pc-windows-msvc, suffix: .exe }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    env:
      TARGET: ${{ matrix.target }}
      PROGRAMS: target/${{ matrix.target }}/release
      SUFFIX: ${{ matrix.suffix }}
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      # maturin and cargo-deb pack every file whose name starts with LICENSE.
      - uses: actions/download-artifact@v8
        with:
          name: notices
      # pyproject.toml leaves out libpcap, so Windows needs no Npcap SDK.
      - name: Build the programs and the Python package
        run: |
          pip install 'maturin>=1.9,<2'
          options=(--release --locked --target "$TARGET" --out target/package)
          if [ "$RUNNER_OS" = Linux ]; then
            # Pinned, because new versions have broken the builds of C libraries.
            pip install ziglang==0.15.2
            options+=(--zig --compatibility manylinux2014)
          fi
          maturin build "${options[@]}"
      - name: Build the archive for cargo binstall
        run: |
          python .ci/archive.py "target/package/kafkascope-$VERSION-$TARGET.tar.gz" \
            "$PROGRAMS/kafkascope$SUFFIX" "$PROGRAMS/kafkascope-capture$SUFFIX" LICENSE-{APACHE,MIT,THIRD-PARTY}
      - name: Build the Debian package
        if: runner.os == 'Linux'
        run: |
          cargo install --locked cargo-deb@3.8.0
          "$PROGRAMS/kafkascope" man --all target/package/man
          for shell in bash zsh fish; do
            "$PROGRAMS/kafkascope" completions "$shell" -o "target/package/kafkascope.$shell"
          done
          cargo deb --no-build --maintainer "$DEBIAN_MAINTAINER" --target "$TARGET" --output target/package
      - name: Build the static programs, and try them in an empty chroot
        if: runner.os == 'Linux'
        run: |
          sudo apt-get update
          sudo apt-get install -y bison flex
          .ci/static
          cp LICENSE-{APACHE,MIT,THIRD-PARTY} target/static/programs
          {
            echo "These programs contain Ubuntu's glibc $(dpkg-query -W libc6 | cut -f 2). 'apt-get source glibc' gets its source."
            cat /usr/share/doc/libc6/copyright /usr/share/common-licenses/LGPL-2.1
          } >target/static/programs/LICENSE-glibc
          python .ci/archive.py "target/package/kafkascope-$VERSION-$TARGET-static.tar.gz" target/static/programs/*
      - name: Install the packages, and open a capture
        run: |
          pip install --no-index target/package/*.whl
          kafkascope describe captures/tour.pcapng
          pip show --files kafkascope | grep LICENSE-THIRD-PARTY
          python -m tarfile -e "target/package/kafkascope-$VERSION-$TARGET.tar.gz" target/unpacked
          "target/unpacked/kafkascope$SUFFIX" describe captures/tour.pcapng
          if [ "$RUNNER_OS" = Linux ]; then
            sudo dpkg -i target/package/*.deb
            /usr/bin/kafkascope describe captures/tour.pcapng
            dpkg --listfiles kafkascope | grep LICENSE-THIRD-PARTY
          fi
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.target }}
          if-no-files-found: error
          path: |
            target/package/*.whl
            target/package/*.tar.gz
            target/package/*.deb

  assemble:
    needs: [check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    env:
      REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: files
          merge-multiple: true
      - run: sudo apt-get update && sudo apt-get install -y buildah ca-certificates ruby skopeo tzdata umoci
      - name: Assemble the image, and capture with it
        run: |
          sudo --preserve-env=REPOSITORY_URL .ci/image image files/*-static.tar.gz
          sudo .ci/try-image image
          sudo chown -R "$USER" image
      - name: Write the Homebrew formula
        run: |
          .ci/formula "$REPOSITORY_URL" "$VERSION" files >kafkascope.rb
          ruby -wc kafkascope.rb
      - uses: actions/upload-artifact@v7
        with:
          name: image
          if-no-files-found: error
          path: image
      - uses: actions/upload-artifact@v7
        with:
          name: packages-homebrew
          if-no-files-found: error
          path: kafkascope.rb

  # The only job that may write to the repository. It runs none of the project's code.
  github:
    if: github.ref_type == 'tag'
    needs: assemble
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: files
          merge-multiple: true
      - name: Create the release with its files
        working-directory: files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum -- * >../SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME" \
            --notes "See CHANGELOG.md." ./* ../SHA256SUMS

  image:
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: image
          path: image
      - run: sudo apt-get update && sudo apt-get install -y skopeo
      - name: Push the image under the repository's name
        env:
          TOKEN: ${{ github.token }}
        run: |
          export REGISTRY_AUTH_FILE=$RUNNER_TEMP/login.json
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          # The name of an image can't have capitals.
          for tag in "${GITHUB_REF_NAME#v}" latest; do
            skopeo copy --all oci:image:latest "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$tag"
          done

  python:
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      # PyPI trusts this workflow, so it needs no stored token.
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: files
          merge-multiple: true
      - run: mkdir dist && mv files/*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  crates:
    needs: github
    runs-on: ubuntu-24.04
    # The first release waits about three hours for the registry's rate limit.
    timeout-minutes: 300
    environment: release
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      # The registry resolves the README's relative addresses, except for those in srcset.
      - name: Make the address of the dark picture absolute
        run: sed -i -E "s|srcset=\"([^\":]+)\"|srcset=\"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/raw/$GITHUB_SHA/\1\"|" README.md
      - run: .ci/publish.py --allow-dirty
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
