# SPDX-License-Identifier: AGPL-3.0-or-later
# Builds one target's wheels, without caches, and tests them on its own system. release.yml calls this for each target.
# A push to main builds those for Linux on x86-64.
name: Wheel

on:
  push:
    branches: [main]
  workflow_call:
    inputs:
      target:
        description: A target of tools/build_wheels.sh.
        type: string
        required: true
      platforms:
        description: The tags of its wheels, as a JSON list.
        type: string
        required: true
      runner:
        description: The system that tests them.
        type: string
        required: true

permissions:
  contents: read

env:
  ST_TEST_SEED: "1"
  TARGET: ${{ inputs.target || 'linux-x86_64' }}

jobs:
  build:
    runs-on: ubuntu-24.04
    container: { image: "buildpack-deps:bookworm-scm", options: --init }
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
      - run: sh tools/build_release.sh "$TARGET"
        env:
          ST_RELEASE_TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
          ST_DOCS_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
      - uses: actions/upload-artifact@v7
        with: { name: "wheel-${{ env.TARGET }}", path: build/dist, if-no-files-found: error }

  test:
    name: ${{ matrix.platform }}, Python ${{ matrix.python }}
    needs: build
    strategy:
      fail-fast: false
      matrix:
        platform: ${{ fromJSON(inputs.platforms || '["manylinux_2_28_x86_64"]') }}
        python: ["3.11", "3.15"]
    runs-on: ${{ inputs.runner || 'ubuntu-24.04' }}
    timeout-minutes: 30
    defaults:
      run: { shell: bash }
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-python@v6
        with: { python-version: "${{ matrix.python }}" }
      - uses: actions/download-artifact@v8
        with: { name: "wheel-${{ env.TARGET }}", path: dist }
      - run: python -m pip install numpy pytest dist/pypi/*-${{ matrix.platform }}.whl
      - run: spiraltorch version
      - run: python tests/package/try_installed.py
      - if: ${{ !cancelled() }}
        uses: ./.github/actions/timings

  # release.yml publishes only the artifacts named release-*.
  approve:
    if: inputs.target != ''
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v8
        with: { name: "wheel-${{ env.TARGET }}", path: dist }
      - uses: actions/upload-artifact@v7
        with: { name: "release-${{ env.TARGET }}", path: dist, if-no-files-found: error }
