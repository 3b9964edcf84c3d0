# Runs .ci/run for each push and pull request.
name: test

on:
  push:
    branches: ["**"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm
      # Tests mount small file systems to fill them, and keep their servers in memory.
      options: --privileged --init --shm-size 8g
    steps:
      - uses: actions/checkout@v4
      - uses: taiki-e/install-action@nextest
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run
      - if: ${{ !success() }}
        uses: actions/upload-artifact@v4
        with:
          name: tiers
          path: target/tiers
