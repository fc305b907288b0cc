# Runs the merge gate (.ci/run) on Linux, and builds on macOS and Windows. nightly.yml runs the extended suite.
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
  ci:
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
      - uses: actions/checkout@v4
      - run: .ci/run
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/ci/*.log

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: brew install ninja hiredis fmt redis google-benchmark
      - name: Run the scenarios
        run: tests/run
      - name: Build the examples and the benchmarks
        run: cmake/build release

  # The runner has no Redis. The `windows` stage of tests/run-extended runs the same program under Wine.
  windows:
    runs-on: windows-2022
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - run: vcpkg install hiredis fmt openssl --triplet x64-windows
      - name: Build the library, the examples and the scenarios with MSVC
        run: |
          cmake -B build -D "CMAKE_TOOLCHAIN_FILE=$VCPKG_INSTALLATION_ROOT/scripts/buildsystems/vcpkg.cmake"
          cmake --build build --config Release
