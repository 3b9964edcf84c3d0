# Runs the tests that take too long for each push.
name: weekly

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        target: [test-long, test-mixed, test-memcheck]
    runs-on: ubuntu-24.04
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size 8g
    steps:
      - uses: actions/checkout@v4
        with:
          # test-mixed builds the last release from its commit.
          fetch-depth: 0
      - uses: taiki-e/install-action@nextest
      - run: git config --global --add safe.directory "$PWD"
      - run: make ${{ matrix.target }}

  # The SQL tests on a server that checks its own invariants. No package has such a server.
  assertions:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - uses: actions/checkout@v4
        with:
          repository: postgres/postgres
          ref: REL_15_STABLE
          path: target/postgres
      - run: tests/setup.sh && apt-get install -y bison flex libicu-dev liblz4-dev libxml2-dev
      - working-directory: target/postgres
        run: |
          ./configure --prefix="$GITHUB_WORKSPACE/target/pg/15-assertions" --enable-cassert --with-icu --with-libxml --with-lz4
          make --jobs="$(nproc)" install-world-bin
      - run: tests/extension.sh install target/pg/15-assertions/bin/pg_config dev
      - run: tests/regress.sh 15-assertions
