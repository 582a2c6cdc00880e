# SPDX-License-Identifier: AGPL-3.0-or-later
# Started by hand only, so that no pull request runs code on the self-hosted runner. tests/gpu/run.py lists what the runner needs.
name: GPU

on:
  workflow_dispatch:
    inputs:
      device:
        description: The device to test
        type: choice
        options: ["cuda:0", "hip:0", "wgpu:0", "mps:0"]
      seconds:
        description: The time for random selections
        type: number
        default: 120

permissions:
  contents: read

# Two runs could exhaust one GPU's memory.
concurrency: gpu

jobs:
  gpu:
    runs-on: [self-hosted, gpu]
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - env:
          DEVICE: ${{ inputs.device }}
          TIME_LIMIT: ${{ inputs.seconds }}
        run: python3 tests/gpu/run.py --device "$DEVICE" --seconds "$TIME_LIMIT"
