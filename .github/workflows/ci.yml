# Runs .ci/run, which installs its own tools and describes its stages.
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
    timeout-minutes: 120
    container:
      # Debian 12 has g++ 12 and clang 14, the oldest compilers that tranca supports.
      image: debian:12
      # --init: the tests wait for orphaned processes to disappear, so process 1 must reap them.
      # SYS_PTRACE: LeakSanitizer stops threads with ptrace.
      # seccomp: tests/support/steady_addresses needs a personality() call that Docker's default profile forbids.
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
