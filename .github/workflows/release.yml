# A tag vVERSION makes a draft release. Every step that builds or tests is a make target or a script of the project
# (docs/internals/contributing.md). The extension is built and tested on a machine of each architecture.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - name: Check that META.json and the tag name the extension's version
        run: |
          version=$(sed -nE "s/^default_version = '(.*)'/\1/p" gundb.control)
          jq --exit-status --arg version "$version" '.version == $version and .provides.gundb.version == $version' META.json
          [ "$GITHUB_REF_TYPE" != tag ] || [ "$GITHUB_REF_NAME" = "v$version" ]

  test:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: make test-versions

  build:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    container:
      # Debian 12, so that the programs need no newer C library than its own.
      image: rust:1.100-bookworm
      # The test of the packages mounts /proc in a namespace.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: make release-debs
      - if: matrix.architecture == 'amd64'
        run: |
          rustup target add aarch64-unknown-linux-gnu
          make release-binaries
          make release-wheel
          make test-release
      - if: matrix.architecture == 'arm64'
        run: for major in 15 17 18; do GUNDB_MAJOR=$major tests/packages.sh dist; done
      - uses: actions/upload-artifact@v4
        with:
          name: dist-${{ matrix.architecture }}
          path: target/dist

  # No Debian release has PostgreSQL 16, but Ubuntu 24.04 has.
  test-package-16:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: dist-${{ matrix.architecture }}
          path: target/dist
      - run: sudo apt-get update && sudo apt-get install --yes ./target/dist/postgresql-16-gundb_*.deb postgresql-server-dev-16
      - run: make installcheck PG_CONFIG=/usr/lib/postgresql/16/bin/pg_config

  publish:
    needs: [test, build, test-package-16]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          pattern: dist-*
          merge-multiple: true
          path: target/dist
      - run: make release-images
      - run: make release-checksums
      - name: Draft the release
        if: github.ref_type == 'tag'
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "CHANGELOG.md lists what is new." target/dist/*
