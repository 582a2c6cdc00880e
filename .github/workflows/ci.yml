# SPDX-License-Identifier: AGPL-3.0-or-later
name: CI

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      seed:
        description: The seed of the random cases. Without one, each run draws its own.
        type: string
        default: ""
      only-linux-x86-64:
        description: Leave out the other systems. In a release, each of them decides only on its own wheels.
        type: boolean
        default: false

permissions:
  contents: read

env:
  ST_TEST_SEED: ${{ inputs.seed }}

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    name: ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        system: [linux-x86_64-gcc, linux-x86_64-clang, linux-aarch64-gcc]
        exclude:
          - system: ${{ inputs.only-linux-x86-64 && 'linux-aarch64-gcc' || 'none' }}
    runs-on: ${{ contains(matrix.system, 'aarch64') && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    container: { image: "buildpack-deps:bookworm-scm", options: --init --shm-size=2g }
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
        with: { cache: "${{ matrix.system }}", gcc: "${{ endsWith(matrix.system, 'gcc') }}" }
      - run: sh ./test.sh medium
        env: { ST_TEST_CONFIGS: "8000", ST_TEST_WGPU_CONFIGS: "200" }
      - if: ${{ !cancelled() }}
        uses: ./.github/actions/hash
        with: { system: "${{ matrix.system }}" }
      - if: ${{ !cancelled() }}
        run: dirname "$(sh tools/get_test_python.sh)" >>"$GITHUB_PATH" # its python3 has NumPy
      - if: ${{ !cancelled() }}
        uses: ./.github/actions/timings
        with: { python: python3 }
        env: { PYTHONPATH: build/release/python }
      - if: ${{ !cancelled() && runner.arch == 'ARM64' }}
        continue-on-error: true
        name: Time the NEON kernels
        shell: bash
        run: python3 bench/simd128/run.py time --library build/release/libspiraltorch.so | tee -a "$GITHUB_STEP_SUMMARY"
      - if: failure()
        uses: actions/upload-artifact@v7
        with: { name: "junit-${{ matrix.system }}", path: build/*/junit }

  parts:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: lint, parts: lint syntax }
          - { name: newest-packages, parts: python dask }
          - { name: minimal, parts: minimal }
          - { name: no-optional-packages, parts: bare }
          - { name: newest-python, parts: newest }
    runs-on: ubuntu-24.04
    container: { image: "buildpack-deps:bookworm-scm", options: --init --shm-size=2g }
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
        with: { cache: "${{ matrix.name }}" }
      - if: matrix.parts == 'newest'
        name: Install the newest Python, without which its tests would be skipped
        run: test -n "$(sh tools/get_newest_python.sh)"
      - run: sh ./test.sh ${{ matrix.parts }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with: { name: "junit-${{ matrix.name }}", path: build/*/junit }

  # test.sh builds every test program, and some of them need Linux. This job runs the portable ones, with Apple's compiler.
  macos:
    name: macos-arm64
    if: ${{ !inputs.only-linux-x86-64 }}
    runs-on: macos-15
    timeout-minutes: 60
    env:
      CMAKE_C_COMPILER_LAUNCHER: ccache
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - uses: actions/cache@v5
        with:
          path: ~/.cache/spiraltorch/ccache
          key: macos-arm64/${{ github.sha }}
          restore-keys: macos-arm64/
      - run: brew install ccache cmake cmocka highway jansson ninja pkgconf
      - name: Build
        run: |
          . tools/cache.sh
          cmake --preset release
          cmake --build --preset release --target spiraltorch spiraltorch_shared rank_check chooser_check
          find tests/kernel -name 'test_*.c' | sed 's|.*/\(.*\)\.c$|kernel_\1|' | xargs cmake --build --preset release --target
      - run: ctest --test-dir build/release -L '^kernel$' -L '^medium$' --output-on-failure --no-tests=error
      - run: build/release/tests/property/rank_check --configs 8000
      - run: build/release/tests/property/chooser_check --configs 8000
      - if: ${{ !cancelled() }}
        name: Install and test the Python package
        run: |
          python -m pip install . numpy pytest
          python tests/package/try_installed.py
          test "$(printf '3\n9\n4\n' | spiraltorch topk -k 1 - | cut -f 4)" = 9
      - if: ${{ !cancelled() }}
        uses: ./.github/actions/timings
      - if: ${{ !cancelled() }}
        name: Report on Metal, if the runner has it
        continue-on-error: true
        timeout-minutes: 10
        shell: bash
        run: |
          # Ask the system, not the library: a device that the library fails to find must be reported.
          if [ "$(echo 'import Metal; print(MTLCopyAllDevices().count)' | swift -)" = 0 ]; then
            echo "::warning::This runner has no Metal device, so mps:0 was not checked."
          else
            spiraltorch check mps:0 | tee -a "$GITHUB_STEP_SUMMARY"
          fi
      - if: ${{ !cancelled() }}
        uses: ./.github/actions/hash
        with: { system: macos-arm64 }
      - if: ${{ !cancelled() }}
        name: Time the NEON kernels
        continue-on-error: true
        shell: bash
        run: |
          python bench/simd128/run.py time --library build/release/libspiraltorch.dylib --highway "$(brew --prefix highway)" |
            tee -a "$GITHUB_STEP_SUMMARY"

  windows:
    if: ${{ !inputs.only-linux-x86-64 }}
    uses: ./.github/workflows/windows.yml
    with: { seed: "${{ inputs.seed }}" }

  # The engine returns the same bits on every system. A system that delivered no hash fails, too.
  same-results:
    needs: [linux, macos, windows]
    if: ${{ !cancelled() && !inputs.only-linux-x86-64 }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v8
        with: { pattern: hash-*, merge-multiple: true, path: build/hashes }
      - name: Compare the hashes
        run: |
          recorded=$(cat tests/property/rank_hash.txt)
          status=0
          for system in linux-x86_64-gcc linux-x86_64-clang linux-aarch64-gcc macos-arm64 windows-x86_64; do
            found=$(sed -n 's/^hash \([0-9a-f]*\).*/\1/p' "build/hashes/$system.txt" || true)
            echo "- $system: ${found:-no hash} (recorded: $recorded)" | tee -a "$GITHUB_STEP_SUMMARY"
            [ "$found" = "$recorded" ] || status=1
          done
          exit "$status"
