# SPDX-License-Identifier: AGPL-3.0-or-later
"""examples/hypergrad_text prints the energy that one step gives the weights. ST_BUILD names the build."""
import cmath
import math
import os
import subprocess
from pathlib import Path

PROGRAM = Path(os.environ.get("ST_BUILD", str(Path(__file__).resolve().parents[2] / "build/release"))) / "examples/hypergrad_text"


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=900)


def norm_in_z_space(text, temperature):
    """How far from the origin wave_encoder.h puts a text in the ball of curvature -1."""
    signal = [(ord(c) % 1024 / 1024 + math.sin((i + 1) / len(text))) * temperature for i, c in enumerate(text)]
    wave = [sum(x * cmath.exp(-2j * math.pi * k * i / len(text)) for i, x in enumerate(signal)) for k in range(len(text))]
    return math.tanh(math.hypot(*(math.tanh(abs(z)) for z in wave)))


def test_the_energy_is_that_of_a_geodesic_step():
    """Both gradients are the wave; at the origin a gradient's Riemannian length is half of its Euclidean one."""
    for text in ("hyperbolic language without tokens", "波"):
        done = run(*([] if text.startswith("hyperbolic") else [text]))
        assert (done.returncode, done.stderr) == (0, "")
        assert done.stdout == f"updated weight energy = {math.tanh(0.03 * norm_in_z_space(text, 0.8) / 2) ** 2:.6f}\n"


def test_no_text_is_refused():
    done = run("")
    assert (done.returncode, done.stdout, done.stderr) == (1, "", "hypergrad_text: text is empty, and has no wave\n")
