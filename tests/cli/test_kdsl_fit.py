# SPDX-License-Identifier: AGPL-3.0-or-later
"""kdsl fit on synthetic findings, so that nothing depends on timing."""
import functools
import itertools
import json
import math
import random
import struct

import pytest
from cli_program import answer, error, run

FAMILIES = {"radix": {"mk": 3, "mkd": 0}, "heap": {"mk": 1, "mkd": 1}, "filter": {"mk": 1, "mkd": 6}, "warp": {"mk": 2, "mkd": 4}}
RULES = """# hunches, with the wrong weights
soft(mk, radix, 0.1, k >= 64)   # right, but too weak
soft(mk, radix, 4, k < 64); soft(mk, bitonic,
    5, c > 30000)
"""


def true_log_time(family, k):
    """The simulated machine is unlike the cost model: radix wins by far for large k, and loses by far for small k."""
    return math.log((0.6 if k >= 64 else 2.5) if family == "radix" else 1.0)


def line(text):
    checksum = 0xCBF29CE484222325
    for byte in text.encode():
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    return f"{checksum:016x} {text}\n"


def bits(number):
    return struct.unpack("<Q", struct.pack("<d", number))[0]


@functools.cache
def default_choice(rows, cols, k):
    return answer("plan", "--kind", "topk", "--rows", rows, "--cols", cols, "-k", k, "--threads", 1, "--device", "cpu")["choice"]


def finding(rows, cols, k, noise, like_cols=None):
    fallback = default_choice(rows, like_cols or cols, k)
    times = {tuple({**fallback, **fields}.values()): true_log_time(name, k) + noise.gauss(0, 0.005) for name, fields in FAMILIES.items()}
    default = tuple(fallback.values())
    times.setdefault(default, 0.0)
    winner = min(times, key=times.get)
    if times[default] - times[winner] < 0.05:  # within the noise, so the fallback stays and a rival can be ahead
        winner = default
    rivals = sorted((time - times[winner], choice) for choice, time in times.items() if choice != winner)
    numbers = [1, 1, 1, rows, cols, k, *winner, 16, *map(bits, (9.0, 0.0, times[default] - times[winner], 0.0, 0.01)), len(rivals)]
    return " ".join(f"{number:x}" for number in [*numbers, *(n for behind, choice in rivals for n in (*choice, bits(behind)))])


@pytest.fixture(scope="module")
def findings(tmp_path_factory):
    """A checkpoint with this machine's heading and simulated results."""
    folder = tmp_path_factory.mktemp("findings")
    run("tune", "--shapes", "1x64", "-k", 1, "--kinds", "topk", "--dtypes", "f32", "--threads", 1, "--out", folder / "t.json", check=0)
    path, noise = folder / "t.json.state", random.Random(0)
    cells = [finding(*cell, noise) for cell in itertools.product((1, 4, 16), (5000, 10000, 20000, 40000, 80000, 160000), (8, 100))]
    path.write_text(path.read_text().splitlines(keepends=True)[0] + "".join(map(line, [*cells, f"end {len(cells)}"])))
    return path


def fit(findings, text):
    return answer("kdsl", "fit", "-", "--findings", findings, "--device", "cpu", input=text)


def test_weights_are_learned(findings):
    found = fit(findings, RULES)
    assert (found["improved"], found["training"], found["held_out"]) == (True, 28, 8)
    assert found["without_rules"]["regret"] >= 1.2 and found["before"]["regret"] >= 1.3
    assert 1 <= found["after"]["regret"] <= 1.05 and found["after"]["unmeasured"] == 0
    weights = [f"{rule['after']:g}" for rule in found["rules"]]
    assert found["program"] == RULES.replace("0.1,", weights[0] + ",").replace(" 4,", f" {weights[1]},").replace(" 5,", f" {weights[2]},")
    assert fit(findings, RULES) == found
    again = fit(findings, found["program"])
    assert (again["improved"], again["program"], again["before"]) == (False, found["program"], found["after"])


@pytest.mark.parametrize("wide_rule", ["", "soft(mk, warp, 0.1, 1)\n"])
@pytest.mark.parametrize("others", [8, 1200])
def test_results_that_a_rule_does_not_touch_do_not_hide_its_gain(findings, tmp_path, others, wide_rule):
    noise, path = random.Random(0), tmp_path / "state"
    cells = [finding(2, 5000 + 10 * i, 100, noise, 5000) for i in range(4)] + [finding(1, 5000 + i, 8, noise, 5000) for i in range(others)]
    path.write_text(findings.read_text().splitlines(keepends=True)[0] + "".join(map(line, [*cells, f"end {len(cells)}"])))

    found = fit(path, "soft(mk, radix, -2, r == 2)\n" + wide_rule)
    assert found["improved"] and found["rules"][0]["after"] > 0 and found["after"]["regret"] < found["before"]["regret"]


def test_an_unmeasured_plan_is_charged_the_worst_time(findings):
    found = fit(findings, "soft(mk, bitonic, 50, 1)")
    assert found["before"] == {"regret": pytest.approx(math.sqrt(2.5 / 0.6), rel=0.02), "unmeasured": 8}
    assert found["after"]["regret"] <= found["without_rules"]["regret"] + 0.01 and abs(found["rules"][0]["after"]) <= 10


def test_weights_reach_10(findings):
    found = fit(findings, "soft(mk, radix, -0.5, k >= 64); penalty_if(mk == radix, 6)")
    assert found["after"]["regret"] <= 1.05 and 6 < found["rules"][0]["after"] <= 10


def test_what_cannot_be_fitted_is_named_and_kept(findings):
    kept = ("soft(tile, 2048, 0.20, c > 100)\nsoft(ch, 512, 0.001 * log2(c), 1)\npenalty_if(wg > 64, 0.5)\n"
            'soft(mk, 2, 3.55, topk && eb == 4 && threads == 1 && band(r, 5, 8) && band(c, 32769, 65536) && band(k, 33, 64) && '
            'device("cpu other 6234171a06641f02") && mkd == 4) # learned 2026-12-21T01:11:22Z n 9 gain 1.40 e 102\n')
    found = fit(findings, kept + RULES)
    assert found["improved"] and found["program"].startswith(kept) and found["after"]["regret"] <= 1.05
    assert [(rule["line"], rule["kept"]) for rule in found["rules"]] == [
        (1, "no measurement distinguishes it"), (2, "its weight is computed"), (3, "only soft rules are fitted"),
        (4, "online autotuning learned it"), (6, None), (7, None), (7, None)]


@pytest.mark.parametrize("text", ["", "mk: radix  # no choice is left\nsoft(mk, warp, 2.50, 1)", "soft(tile, 2048, 0.20, 1)"])
def test_a_program_that_cannot_be_improved_is_unchanged(findings, text):
    done = run("kdsl", "fit", "-", "--findings", findings, input=text, check=0)
    assert done.out == text and "the program is unchanged" in done.err


def test_in_place(findings, tmp_path):
    (tmp_path / "rules.kdsl").write_text(RULES)
    done = run("kdsl", "fit", "-i", tmp_path / "rules.kdsl", "--findings", findings, check=0)
    assert done.out == "" and "rules.kdsl:2: weight 0.1 -> " in done.err and "8 held-out results" in done.err
    assert (tmp_path / "rules.kdsl").read_text() == fit(findings, RULES)["program"]


def test_the_installed_findings_are_the_default(tmp_path):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build installs no tables")
    home = {"SPIRALTORCH_HOME": str(tmp_path)}
    tune = ["tune", "-k", 4, "--kinds", "topk", "--dtypes", "f32", "--threads", 1, "--install", "--out", tmp_path / "t.json", "--shapes"]
    assert "there are no tuning results" in error("kdsl", "fit", "-", input=RULES, status=1, env=home)
    run(*tune, "1x1000,1x2000,1x3000", check=0, env=home)
    assert "at least 4 shapes, and there are 3" in error("kdsl", "fit", "-", input=RULES, status=1, env=home)
    run(*tune, "1x4000", check=0, env=home)
    found = answer("kdsl", "fit", "-", input=RULES, env=home)
    assert (found["training"], found["held_out"]) == (3, 1)
    assert answer("kdsl", "fit", "-", "--findings", tmp_path / "tuner.findings", input=RULES) == found


def test_errors(findings, tmp_path):
    def refusal(path, **options):
        return error("kdsl", "fit", "-", "--findings", path, input=RULES, status=1, **options)

    heading, *rest = findings.read_text().splitlines(keepends=True)
    (tmp_path / "other").write_text(line("spiraltorch tune 1 0.2.0|cpu|another|avx2|0000000000000001|kinds topk") + "".join(rest))
    (tmp_path / "cut").write_text(heading + "".join(rest[:-1]))
    assert "another device or with other kernels" in refusal(tmp_path / "other")
    assert "is not the end that was written" in refusal(tmp_path / "cut")
    assert "has no tuning results" in refusal(findings.with_suffix(""))
    assert "SPIRAL_HEUR_MODE" in refusal(findings, env={"SPIRAL_HEUR_MODE": "prob"})
    assert "standard input:1:6: " in run("kdsl", "fit", "-", "--findings", findings, input="soft(mj, 1, 1, 1)", check=1).err


@pytest.mark.parametrize("k, changed", [(100, 1), (8, 0)])
def test_tune_counts_a_winner_that_is_kept_for_its_own_shape(tmp_path, k, changed):
    """Such a result has a stored gain of 0. Here it replaces the real one of a finished run, which --resume then reports."""
    arguments = ("tune", "--shapes", "1x5000", "-k", k, "--kinds", "topk", "--dtypes", "f32", "--threads", 1, "--out", tmp_path / "t.json")
    run(*arguments, check=0)
    state, words = tmp_path / "t.json.state", finding(1, 5000, k, random.Random(0)).split()
    words[9 + len(default_choice(1, 5000, k))] = "0"
    state.write_text(state.read_text().splitlines(keepends=True)[0] + line(" ".join(words)) + line("end 1"))

    said = answer(*arguments, "--resume")
    assert (said["changed"], said["gain"]) == (changed, pytest.approx(1 / 0.6 if changed else 1, rel=0.02))
    assert all(entry["gain"] == 0 for entry in json.loads((tmp_path / "t.json").read_text()))
