# SPDX-License-Identifier: AGPL-3.0-or-later
"""examples/encode_text and examples/guarded_solve print what they compute. ST_BUILD names the build."""
import os
import subprocess
from pathlib import Path

EXAMPLES = Path(os.environ.get("ST_BUILD", str(Path(__file__).resolve().parents[2] / "build/release"))) / "examples"


def run(name, *arguments):
    return subprocess.run([EXAMPLES / name, *arguments], capture_output=True, text=True, timeout=900)


def test_text_is_encoded():
    assert run("encode_text").stdout == "62 hyperbolic components\n"
    assert run("encode_text", "波").stdout == "2 hyperbolic components\n"


def test_no_text_is_refused():
    done = run("encode_text", "")
    assert (done.returncode, done.stdout, done.stderr) == (1, "", "encode_text: text is empty, and has no wave\n")


def test_weights_are_mended_and_a_system_is_solved():
    done = run("guarded_solve")
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.splitlines() == ["weights: element 0 is inf, beyond the topos's saturation, 8",
                                        "weights  [0, 2, -8, 0.5]",
                                        "solution [0.090909, 0.636364, 1.500000]"]
