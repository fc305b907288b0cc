# Runs the merge gate (.ci/run), the examples in the guides and the two commands of the README on Linux, and builds on
# macOS. nightly.yml runs the extended suite.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  format:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: debian:12
    steps:
      - name: Install git for the checkout
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
      - run: .ci/run format

  gate:
    needs: format
    strategy:
      fail-fast: false
      matrix:
        stage: [tests, lua, shell, tidy, asan, tsan]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # Debian 12 has packages for g++ 11 and clang 14, the oldest compilers that tranca supports.
      image: debian:12
      # --init: the tests wait for orphaned processes to disappear, so process 1 must reap them.
      # SYS_PTRACE: LeakSanitizer stops threads with ptrace.
      # seccomp: tests/support/without_aslr needs a personality() call that Docker's default profile forbids.
      options: --init --cap-add SYS_PTRACE --security-opt seccomp=unconfined
    steps:
      - name: Install git for the checkout
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
      - run: .ci/run ${{ matrix.stage }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.stage }}
          path: build/ci/*.log

  docs:
    needs: format
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:12
      options: --init
    steps:
      - name: Install git for the checkout
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
      - name: Run the examples in the guides, and build the site
        run: tests/run-extended docs
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-docs
          path: build/extended/*.log

  commands:
    needs: format
    strategy:
      fail-fast: false
      matrix:
        command: [tests/run, bench/run]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: ${{ matrix.command }}
      - name: Run it again
        run: ${{ matrix.command }}

  macos:
    needs: format
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: brew install ninja hiredis fmt redis google-benchmark
      - name: Run the scenarios
        run: tests/run
      - name: Build the examples and the benchmarks
        run: cmake/scripts/build release
