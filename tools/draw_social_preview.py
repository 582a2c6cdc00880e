#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Draws .github/social-preview.png, the 1200 x 630 image to upload under the repository's Settings > Social preview. Needs Matplotlib."""
from pathlib import Path

import numpy as np
from matplotlib.figure import Figure

CAPTION = "SpiralTorch — WGPU-first, Self-Tuning GPU Top-K (Rank-K)"
WIDTH, HEIGHT, DPI = 1200, 630, 100
BACKGROUND, BLUE, FLAME, WHITE = "#0d1117", "#1f6feb", "#ffa629", "#f0f6fc"
COUNT, K = 150, 8


def draw(path: Path) -> None:
    """Draw a row of numbers as bars along a spiral, with the K largest highlighted, next to the caption."""
    figure = Figure(figsize=(WIDTH / DPI, HEIGHT / DPI), dpi=DPI, facecolor=BACKGROUND)
    axes = figure.add_axes((0.55, 0.07, 0.43, 0.86), aspect="equal")
    axes.set_axis_off()
    values = np.random.default_rng(3).uniform(0.15, 0.5, COUNT)
    values[np.argsort(values)[-K:]] += 0.28
    threshold = np.sort(values)[-K]
    turns = np.sqrt(np.linspace(0.8**2, 3.4**2, COUNT))  # the radius grows by 1 per turn, so this spaces the bars evenly
    for radius, value in zip(turns, values, strict=True):
        ends = np.array([radius, radius + value]) * np.exp(2j * np.pi * radius)
        axes.plot(ends.real, ends.imag, color=FLAME if value >= threshold else BLUE, linewidth=5, solid_capstyle="round")

    name, _, description = CAPTION.partition(" — ")
    figure.text(0.055, 0.55, name, color=WHITE, fontsize=62, fontweight="bold")
    figure.text(0.058, 0.47, description.replace(" GPU ", "\nGPU "), color=FLAME, fontsize=30, va="top", linespacing=1.4)
    figure.savefig(path, metadata={"Title": CAPTION})


if __name__ == "__main__":
    draw(Path(__file__).resolve().parents[1] / ".github/social-preview.png")
