# SPDX-License-Identifier: AGPL-3.0-or-later
"""Rule files and tuning tables saved as UTF-16, as Windows PowerShell writes them."""
import json

import pytest
from cli_program import answer, error, run

ENCODINGS = ["utf-16-le", "utf-16-be"]
MARK = "\ufeff"
RULES = "# caf\N{LATIN SMALL LETTER E WITH ACUTE}\r\nmk: radix\r\nsoft(kl, 2, 0.5, k < 9)\r\n"
PLAN = ["plan", "--kind", "topk", "--rows", 8, "--cols", 5000, "-k", 4]


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_rules(tmp_path, encoding):
    path = tmp_path / "heur.kdsl"
    path.write_bytes((MARK + RULES).encode(encoding))
    counts = {"valid": True, "hard": 1, "soft": 1, "penalties": 0}
    assert answer("kdsl", "check", path) == counts == answer("kdsl", "check", "-", input=path.read_bytes())
    assert RULES.splitlines()[0] in run("kdsl", "fmt", path, check=0).out
    plan = answer(*PLAN, env={"SPIRALTORCH_HOME": str(tmp_path)})
    assert (plan["source"], plan["choice"]["mk"]) == ("dsl", 3)


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_the_mark_is_required(tmp_path, encoding):
    (tmp_path / "heur.kdsl").write_bytes(RULES.encode(encoding))
    assert "UTF-16 without a byte-order mark" in error("kdsl", "check", tmp_path / "heur.kdsl", status=1)


def test_truncated_text_is_named(tmp_path):
    (tmp_path / "cut.kdsl").write_bytes(RULES.encode("utf-16")[:-1])
    assert "cut.kdsl: is UTF-16 that ends within a character" in error("kdsl", "check", tmp_path / "cut.kdsl", status=1)


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_tables(tmp_path, encoding):
    if "jansson: no" in run("version", check=0).out:
        pytest.skip("this build reads no tables")
    entries = [{"rows": 8, "cols_min": 1, "cols_max": 9999, "k_max": 9, "sg": sg, "mk": 3, "trusted": True} for sg in (True, False)]
    (tmp_path / "tuner.json").write_bytes((MARK + json.dumps(entries)).encode(encoding))
    assert "2 entries" in run("table", tmp_path / "tuner.json", check=0).out
    plan = answer(*PLAN, env={"SPIRALTORCH_HOME": str(tmp_path)})
    assert (plan["source"], plan["choice"]["mk"]) == ("table", 3)
