# SPDX-License-Identifier: AGPL-3.0-or-later
"""The rules that kernels/tensor/parameters.wgsl states. Most protect against drivers that no test here runs on."""

import re

import pytest

from project_paths import ROOT

RULES = {
    "an untrusted builtin": r"\b(?:tanh|sinh|cosh|pow|sin|cos|tan|exp2?|log2?)\(",
    "a test for NaN by comparison": r"(?<![\w.])([a-z]\w*) [!=]= \1(?![\w.(\[])",
    "an infinite constant": r"(?:bitcast<f32>|\bof_bits)\((?:0x[7f]f[89a-f]|INFINITY_BITS)|/ 0\.0f",
    "a float literal without f": r"(?<![\w.])(?:\d+\.\d*(?:e[-+]?\d+)?|\d+e[-+]?\d+)(?![\w.])",
    "a subgroup operation": r"subgroup",
    "a float remainder, which C++ lacks": r"\df %|% \d+\.\d",
}


def violations(text):
    code = re.sub(r"//.*", "", text)
    found = [rule for rule, pattern in RULES.items() if re.search(pattern, code)]
    if "fn run(" in code and re.search(r"\b(?:for|while|loop)\b", code) and "report_loops();" not in code:
        found.append("a loop that is not reported")
    return found


@pytest.mark.parametrize("path", sorted((ROOT / "kernels/tensor").glob("*.wgsl")), ids=lambda path: path.stem)
def test_kernels_follow_the_rules(path):
    assert violations(path.read_text(encoding="utf-8")) == []


@pytest.mark.parametrize(
    "text",
    ["tanh(a)", "a != a", "bitcast<f32>(0x7f800000u)", "0.5 * a", "1e-5 + a", "subgroupAdd(a)", "a % 2.0f", "fn run() { for (;;) {} }"]
    + ["of_bits(INFINITY_BITS)", "of_bits(0x7fc00000u)"],
)
def test_violations_are_found(text):
    assert len(violations(text)) == 1
