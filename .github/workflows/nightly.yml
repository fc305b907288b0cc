# Runs the extended test suite every night, and the two commands of the README with the newest packages.
# tests/run-extended describes its stages.
name: Nightly

on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  extended:
    strategy:
      fail-fast: false
      matrix:
        stage:
          - package
          - redis-plus-plus
          - docs
          - interleave
          - faults
          - outages
          - bench
          - redis-6
          - redis-8
          - valkey-9
          - maintenance-valkey-9
          - libcxx
          - windows
          - zig
          - arm64
          - includes
          - models
          - fuzz
          - mutants-apply
          - mutants
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      # ci.yml explains the image and the options.
      image: debian:12
      options: --init --cap-add SYS_PTRACE --security-opt seccomp=unconfined
    steps:
      - name: Install git for the checkout
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
      - name: Install micromamba, which fetches the other servers and Conan
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Install redis-plus-plus, which Debian does not package
        run: |
          cmake/scripts/bootstrap tests
          git clone --depth 1 --branch 1.3.15 https://github.com/sewenew/redis-plus-plus build/redis-plus-plus
          cd build/redis-plus-plus
          cmake -B build -G Ninja -D REDIS_PLUS_PLUS_BUILD_TEST=OFF -D REDIS_PLUS_PLUS_BUILD_SHARED=OFF
          cmake --build build --target install
      - run: tests/run-extended ${{ matrix.stage }}
      - name: Keep the logs and the inputs that reproduce a failure
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.stage }}
          path: |
            build/extended/*.log
            build/conda/*.log
            build/fuzz/found
            build/*/fault-histories

  # A new compiler, CMake, GoogleTest or Redis breaks this job before it reaches the distributions of most users.
  debian-testing:
    strategy:
      fail-fast: false
      matrix:
        command: [tests/run, bench/run]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:testing
      options: --init
    steps:
      - name: Install git for the checkout
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
      - run: ${{ matrix.command }}
