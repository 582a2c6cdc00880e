# SPDX-License-Identifier: AGPL-3.0-or-later
# Together with ci.yml and docs.yml, this runs every part of `sh ./test.sh all`.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: native, parts: structure released unit kernel property scaling cli isa }
          - { name: asan, parts: asan }
          - { name: tsan, parts: tsan }
          - { name: selection, parts: selection }
          - { name: avx512, parts: avx512 }
          - { name: coverage, parts: coverage }
          - { name: fuzzers, parts: fuzz }
          - { name: webgpu, parts: wgpu swiftshader }
          - { name: cuda-and-hip, parts: gpu-sim nvrtc }
          - { name: browsers, parts: web firefox }
          - { name: clusters, parts: mpi openmpi spark }
          - { name: packages, parts: examples models package }
          - { name: compilers, parts: compilers }
          - { name: r, parts: r r-checks }
          - { name: emulators, parts: arm macos windows }
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm-scm
      # Docker's default profile forbids io_uring, and the turning off of address randomization that TSan may need.
      options: --init --shm-size=2g --security-opt seccomp=unconfined
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
        with: { cache: "nightly-${{ matrix.name }}" }
      - if: matrix.name == 'webgpu'
        name: Install MPI, without which data-parallel training on a GPU would be skipped
        run: sh tools/install_deps.sh mpi
      - run: sh ./test.sh ${{ matrix.parts }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: junit-${{ matrix.name }}
          path: |
            build/*/junit
            build/fuzz/*-*

  # Users install the latest transformers, which often imports more of PyTorch than the one in tests/requirements.txt.
  latest-transformers:
    runs-on: ubuntu-24.04
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
        with: { cache: nightly-transformers }
      - name: Compare it with PyTorch, without the lock
        run: |
          . tools/packages.sh
          need_packages python3-dev python3-pip python3-venv
          python=$(sh tools/get_python_peers.sh)/bin/python
          "$(sh tools/get_uv.sh)" pip install --python "$python" --upgrade-package transformers transformers
          cmake --preset release -DST_BUILD_PYTHON=ON -DPython_EXECUTABLE=/usr/bin/python3
          cmake --build --preset release --target spiraltorch_python
          "$python" -m pytest -rs "tests/libraries/test_examples.py::test_transformers[newest]"

  metal:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      # Ask the system, not the library: a device that the library fails to find must fail the job.
      - id: probe
        name: Look for a Metal device
        run: |
          devices=$(echo 'import Metal; print(MTLCopyAllDevices().count)' | swift -)
          echo "devices=$devices" >>"$GITHUB_OUTPUT"
          [ "$devices" != 0 ] || echo "::warning::This runner has no Metal device, so mps:0 was not tested."
      - if: steps.probe.outputs.devices != '0'
        name: Compare mps:0 with the reference
        run: |
          brew install cmake ninja
          ST_WGPU_LIBRARY=$(sh tools/get_wgpu.sh)
          export ST_WGPU_LIBRARY
          cmake --preset release
          cmake --build --preset release --target rank_check
          build/release/tests/property/rank_check --backend mps:0 --configs 600
