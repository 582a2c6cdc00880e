# SPDX-License-Identifier: AGPL-3.0-or-later
# MSVC cannot build the library, so zig cross-builds it on Linux, and Windows runs the result. ci.yml calls this workflow.
name: Windows

on:
  workflow_call:
    inputs:
      seed:
        description: The seed of the random cases. Without one, each run draws its own.
        type: string
        default: ""
  workflow_dispatch:

permissions:
  contents: read

env:
  ST_TEST_SEED: ${{ inputs.seed }}

jobs:
  build:
    runs-on: ubuntu-24.04
    container: { image: "buildpack-deps:bookworm-scm", options: --init }
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
        with: { cache: windows-build }
      - name: Build the wheel, the CLI and rank_check
        run: |
          . tools/cache.sh
          CFLAGS=-Werror sh tools/build_wheels.sh windows-x86_64
          build=build/wheels/windows-x86_64-cp311-abi3/build
          cmake "$build" -DST_BUILD_TESTS=ON
          cmake --build "$build" --target rank_check
          cp "$build/tests/property/rank_check.exe" build/wheels/dist
      - uses: actions/upload-artifact@v7
        with: { name: windows-build, path: build/wheels/dist, if-no-files-found: error, retention-days: 7 }

  test:
    name: windows-x86_64
    needs: build
    runs-on: windows-2025
    timeout-minutes: 40
    defaults:
      run: { shell: bash }
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - id: python
        uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - uses: actions/download-artifact@v8
        with: { name: windows-build, path: build/dist }
      - uses: ./.github/actions/hash
        with: { system: windows-x86_64, program: build/dist/rank_check.exe }
      - run: build/dist/rank_check.exe --configs 8000
      - if: ${{ !cancelled() }}
        name: Install and test the wheel
        run: |
          python -m pip install numpy pytest build/dist/*.whl
          python tests/package/try_installed.py
      - if: ${{ !cancelled() }}
        uses: ./.github/actions/timings
      - if: ${{ !cancelled() }}
        name: Test the CLI
        env:
          ST_TEST_WINDOWS: ${{ github.workspace }}\build\dist\spiraltorch.exe
          ST_WINDOWS_PYTHON: ${{ steps.python.outputs.python-path }}
        run: python -m pytest tests/windows/test_files.py
      # The runner has no GPU, so wgpu:0 is WARP, Direct3D 12's software adapter. The package slangpy contains DXC.
      - if: ${{ !cancelled() }}
        name: Report on Direct3D 12
        continue-on-error: true
        timeout-minutes: 20
        run: |
          python -m pip install --no-deps --target build/dxc slangpy==0.43.1
          PATH="$PWD/build/dxc/slangpy:$PATH" spiraltorch check wgpu:0 | tee -a "$GITHUB_STEP_SUMMARY"
