# SPDX-License-Identifier: AGPL-3.0-or-later
name: GPU report
description: Send the output of --gpu-report or spiraltorch check, whether it passed or failed.
title: "GPU report: "
body:
  - type: markdown
    attributes:
      value: |
        Run `python -m spiraltorch --gpu-report`, or without Python `spiraltorch check`, which also takes a GPU that `spiraltorch devices`
        lists, as in `spiraltorch check wgpu:1`. The report contains no user names or paths.
        Reports that pass are as useful as those that fail. So are those of the demo page "Test your GPU" and of `examples/gpu_report.ipynb`.
  - type: textarea
    id: report
    attributes:
      label: Report
      description: Paste the whole report. If the command ended without one, paste its last lines and the output of `spiraltorch devices`.
    validations:
      required: true
  - type: input
    id: system
    attributes:
      label: Operating system
      placeholder: Windows 11 24H2, Ubuntu 24.04, macOS 15
    validations:
      required: true
  - type: textarea
    id: notes
    attributes:
      label: Notes
      description: Anything that could affect the results, such as a virtual machine, battery power, or other programs on the GPU.
