# SPDX-License-Identifier: AGPL-3.0-or-later
"""examples/fractal_canvas draws a text's own picture, with the symmetry that its waves have. ST_BUILD names the build."""
import math
import os
import subprocess
from pathlib import Path

import pytest

BUILD = Path(os.environ.get("ST_BUILD", str(Path(__file__).resolve().parents[2] / "build/release")))
PROGRAM = BUILD / "examples/fractal_canvas"
Image = pytest.importorskip("PIL.Image", reason="Pillow is not installed")
pytestmark = pytest.mark.skipif(not PROGRAM.exists(), reason="this build has no fractal_canvas: it needs libpng")
SIDE, ARMS = 800, 9


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, timeout=900)


def draw(path, *arguments):
    done = run(path, *arguments)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    picture = Image.open(path)
    assert (picture.size, picture.mode) == ((SIDE, SIDE), "RGBA")
    return picture


def ring(picture, radius, turn):
    """Red on a circle around the middle that begins at `turn` of a whole one."""
    angles = [2 * math.pi * (turn + step / 360) for step in range(360)]
    return [picture.getpixel((round(SIDE / 2 - 0.5 + radius * math.cos(angle)), round(SIDE / 2 - 0.5 + radius * math.sin(angle))))[0]
            for angle in angles]


def difference(a, b):
    return sum(abs(x - y) for x, y in zip(a, b)) / len(a)


def test_the_picture_turns_into_itself(tmp_path):
    picture = draw(tmp_path / "a.png", "SpiralTorch learns where language meets geometry.", "grey")
    for radius in (100, 200, 300):
        still = ring(picture, radius, 0)
        turned, between = ring(picture, radius, 1 / ARMS), ring(picture, radius, 0.5 / ARMS)
        assert 3 * difference(still, turned) < difference(still, between)  # not 0, since places are rounded to pixels
    shades = picture.getcolors(256 * 2)
    assert len(shades) > 200 and all(red == green == blue and alpha == 255 for _, (red, green, blue, alpha) in shades)


def test_each_text_has_its_own(tmp_path):
    first = draw(tmp_path / "a.png", "Hello, world")
    assert draw(tmp_path / "b.png", "Hello, world", "ember").tobytes() == first.tobytes()
    assert draw(tmp_path / "c.png", "Hello, World").tobytes() != first.tobytes()
    for short in ("a", "ab", "波", "   "):
        draw(tmp_path / "short.png", short)


def test_refusals(tmp_path):
    assert run().returncode == 2
    done = run(tmp_path / "a.png", "text", "mauve")
    assert done.returncode == 2 and "palettes: grey aurora ember phase" in done.stderr
    done = run(tmp_path / "a.png", "")
    assert (done.returncode, done.stderr) == (1, "fractal_canvas: text is empty, and has no wave\n")
    done = run(tmp_path / "none/a.png", "text")
    assert done.returncode == 1 and "cannot" in done.stderr
    assert list(tmp_path.iterdir()) == []
