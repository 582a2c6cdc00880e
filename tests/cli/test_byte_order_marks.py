# SPDX-License-Identifier: AGPL-3.0-or-later
"""Any number of byte-order marks may precede text: PowerShell adds one to text that already has one."""
import pytest
from cli_program import answer, error, run

MARK = "\ufeff"


@pytest.mark.parametrize("count", [1, 2, 3, 200_000])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le"])
@pytest.mark.parametrize("text, arguments", [
    ("900\r\n1\r\n2\r\n", []), ("ms,host\n900,a\n1,b\n", ["-c", "ms"]), ('"ms"\n900\n1\n', ["-c", "ms"]),
    ('{"ms":900}\n{"ms":1}\n', ["-c", "ms"]), ("ms=900 host=a\nms=1 host=b\n", ["-c", "ms"])], ids=range(5))
def test_the_first_line_is_read(text: str, arguments: list[str], encoding: str, count: int) -> None:
    assert answer("quantile", "-p", 100, *arguments, input=(MARK * count + text).encode(encoding))["values"] == [[900]]


def test_a_repeated_header() -> None:
    done = run("quantile", "-p", 100, "-c", "ms", input=f"{MARK * 2}ms\n1\n{MARK * 2}ms\n900\n", check=0)
    assert done.out == "900\n" and "repeat the header" in done.err


def test_a_json_document_is_named() -> None:
    assert "JSON" in error("topk", "-c", "ms", input=MARK * 2 + '[\n{"ms": 1},\n{"ms": 2}\n]\n', status=1)


def test_rules() -> None:
    assert run("kdsl", "fmt", "-", input=MARK * 2 + "mk: 1", check=0).out == "mk: 1;\n"
    assert run("kdsl", "fmt", "-", input=MARK * 2 + "mk: tle").err == run("kdsl", "fmt", "-", input="mk: tle").err


def test_the_error_for_a_header_in_another_code_page():
    text = "размер,город\n5,Тверь\n9,Омск\n"
    command = ("quantile", "-p", "max", "--column")
    message = run(*command, "размер", input=text.encode("cp1251"), check=2).err
    assert "its header is not UTF-8; save it as UTF-8, or give a position" in message
    assert run(*command, "размер", input=text, check=0).out == run(*command, 1, input=text.encode("cp1251"), check=0).out == "9\n"
    assert "UTF-8" not in run(*command, "вес", input=text, check=2).err
