# SPDX-License-Identifier: AGPL-3.0-or-later
# A tag vX.Y.Z publishes that version. Starting it by hand is a dry run. docs/internals/packaging.md lists the settings that it needs.
# No token is stored, and what is published is built without caches.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

# A tag must get the verdict of its dry run.
env:
  ST_TEST_SEED: "1"

jobs:
  tests:
    uses: ./.github/workflows/ci.yml
    with: { seed: "1", only-linux-x86-64: true }

  build:
    runs-on: ubuntu-24.04
    container: { image: "buildpack-deps:bookworm-scm", options: --init --shm-size=2g }
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: ./.github/actions/debian
      - run: sh tools/build_release.sh common
        env:
          ST_RELEASE_TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
          ST_DOCS_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
      - uses: actions/upload-artifact@v7
        with: { name: release-common, path: build/dist, if-no-files-found: error }

  wheels:
    name: ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: linux-x86_64, runner: ubuntu-24.04, platforms: '["manylinux_2_17_x86_64", "manylinux_2_28_x86_64"]' }
          - { target: linux-aarch64, runner: ubuntu-24.04-arm, platforms: '["manylinux_2_17_aarch64", "manylinux_2_28_aarch64"]' }
          - { target: macos-x86_64, runner: macos-15-intel, platforms: '["macosx_11_0_x86_64"]' }
          - { target: macos-arm64, runner: macos-15, platforms: '["macosx_11_0_arm64"]' }
          - { target: windows-x86_64, runner: windows-2025, platforms: '["win_amd64"]' }
    uses: ./.github/workflows/wheel.yml
    with: { target: "${{ matrix.target }}", runner: "${{ matrix.runner }}", platforms: "${{ matrix.platforms }}" }

  # This job and `github` wait for the wheels, but also run if some of them failed.
  pypi:
    if: ${{ !cancelled() && github.event_name == 'push' && needs.tests.result == 'success' && needs.build.result == 'success' }}
    needs: [tests, build, wheels]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with: { pattern: release-*, merge-multiple: true, path: dist }
      - uses: pypa/gh-action-pypi-publish@release/v1
        with: { packages-dir: dist/pypi, skip-existing: true }

  npm:
    if: github.event_name == 'push'
    needs: [tests, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v6
        with: { node-version: 26, registry-url: "https://registry.npmjs.org" }
      - uses: actions/download-artifact@v8
        with: { name: release-common, path: dist }
      - name: Publish, unless the package has yet to be created
        run: |
          if npm view spiraltorch version 2>&1 | grep -q E404; then
            echo "::warning::npm's first version must be published by hand. See docs/internals/packaging.md."
          else
            npm publish ./dist/npm/spiraltorch-*.tgz
          fi

  github:
    if: ${{ !cancelled() && github.event_name == 'push' && needs.tests.result == 'success' && needs.build.result == 'success' }}
    needs: [tests, build, wheels]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with: { pattern: release-*, merge-multiple: true, path: dist }
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        # An immutable release takes no files once it is published. Given the files, `create` uploads them to a draft first.
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then # a second run adds the wheels that have passed since
            gh release upload "$GITHUB_REF_NAME" dist/*/* --clobber
          else
            gh release create "$GITHUB_REF_NAME" dist/*/* --verify-tag --generate-notes
          fi
