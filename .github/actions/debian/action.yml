# SPDX-License-Identifier: AGPL-3.0-or-later
name: Set up Debian
description: >-
  Prepares a checkout in a Debian 12 container. Linux jobs use that system because the scripts name its packages,
  some of which Ubuntu lacks (chromium, firefox-esr) or has in other versions.
inputs:
  cache:
    description: The name of this job's cache. Without it, nothing is restored or saved.
    default: ""
  gcc:
    description: Whether GCC 16 is the default compiler. Otherwise the scripts install Debian's Clang 22.
    default: "true"
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v6
      with: { node-version: 26 }
    - uses: mamba-org/setup-micromamba@v2
      with: { init-shell: none }
    - if: inputs.gcc == 'true'
      shell: sh
      run: sh tools/get_gcc.sh 16 >>"$GITHUB_PATH"
    - shell: sh
      run: |
        git config --system --add safe.directory "$GITHUB_WORKSPACE"
        sh tools/install_deps.sh
        . tools/packages.sh
        need_packages ccache zstd
        . tools/build_tools.sh
        use_build_tools
        dirname "$(command -v cmake)" >>"$GITHUB_PATH"
        [ -z "${CC:-}" ] || echo "CC=$CC" >>"$GITHUB_ENV"
        echo CCACHE_MAXSIZE=400M >>"$GITHUB_ENV"
    - if: inputs.cache != ''
      uses: actions/cache@v5
      with:
        # The Python environment takes 6 GB, and installs faster than it would be restored. The compilers and CMake are already there.
        path: |
          ~/.cache/spiraltorch/*
          !~/.cache/spiraltorch/cmake
          !~/.cache/spiraltorch/gcc-*
          !~/.cache/spiraltorch/python
          !~/.cache/spiraltorch/uv-cache
        key: ${{ inputs.cache }}/${{ github.sha }}
        restore-keys: ${{ inputs.cache }}/
