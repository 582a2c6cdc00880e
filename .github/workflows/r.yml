# SPDX-License-Identifier: AGPL-3.0-or-later
# Checks the R package, and with it the source bundle, with each system's own R and compiler.
name: R

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.runner }}, R ${{ matrix.r }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, r: release }
          - { runner: ubuntu-24.04-arm, r: release }
          - { runner: macos-15, r: release }
          - { runner: windows-2025, r: release }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    defaults:
      run: { shell: bash }
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-python@v6
        with: { python-version: "3.15" }
      - uses: r-lib/actions/setup-r@v2
        with: { r-version: "${{ matrix.r }}" }
      - if: runner.os == 'Linux'
        name: Choose GCC 14, since Ubuntu's default is older
        run: mkdir -p ~/.R && echo 'CC = gcc-14' >~/.R/Makevars
      - run: sh tools/build_r_package.sh
      - name: R CMD check
        working-directory: build/r
        env:
          _R_CHECK_CRAN_INCOMING_: "false"
        run: |
          R CMD check --as-cran --no-manual spiraltorch_*.tar.gz
          if grep WARNING spiraltorch.Rcheck/00check.log; then exit 1; fi
      - if: failure()
        uses: actions/upload-artifact@v7
        with: { name: "r-check-${{ matrix.runner }}", path: build/r/spiraltorch.Rcheck }
