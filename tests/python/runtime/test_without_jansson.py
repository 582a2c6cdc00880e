# SPDX-License-Identifier: AGPL-3.0-or-later
"""A package whose engine was built without jansson reads tables by Python's json: with the same results and the same refusals.

The engine is this build's, with the two files that ask for jansson compiled once more. Needs a build folder of ninja's.
"""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import spiraltorch as st

PACKAGE = Path(st.__file__).parent
BUILD = PACKAGE.parents[1]
ENTRY = {"rows": 64, "cols_min": 1, "cols_max": 8192, "k_max": 64, "sg": True, "mk": 1}
GOOD = json.dumps(ENTRY)


def without(name, value=None):
    entry = {key: item for key, item in ENTRY.items() if key != name}
    return json.dumps([entry if value is None else {**entry, name: value}])


SAME = [  # the engine judges these, so both say the same
    "\ufeff[]",
    f"[{GOOD}]", "[]", "{}", f"[{GOOD}, 7]", f"[{GOOD}, null]", '["a"]', "[[[[[[[[[1]]]]]]]]]", "[" + ",".join([GOOD] * 16385) + "]",
    without("rows"), without("mk"), without("rows", 0), without("rows", "8"), without("rows", 8.0), without("rows", 8.5),
    without("rows", 1e300), without("sg", 2), without("sg", 1), without("sg", [1]), without("k_max", 2**62 + 1), without("dtype", "f99"),
    without("dtype", "f32"), without("device", "ä\u20ac\U0001f600 \" \\ \n"), without("device", "x" * 200), without("gain", "1"),
    without("kernel_hash", "xyz"), without("later", {"a": [1, {"b": None}]}), without("use_2ce", False),
]
LINES = [  # syntax errors: each parser has words of its own, and both name the line
    "", "[1, 2", "[1,]", "[1]]", '["a]', '["\\x"]', '["\n"]', "[01]", "[+1]", "[.5]", "[1.]", "[{'a': 1}]", "[\n\n-]", "[tru]", "/**/[]",
]
VALUES = {  # both refuse these, and Python's message names the value
    f'[{GOOD},\n{{"rows": 1,\n "rows": 2}}]': "key 'rows'", '[{"x": {"y": 1, "y": 2}}]': "key 'y'", '[{"\\u0061": 1, "a": 2}]': "key 'a'",
    '[{"x": 1e999}]': "1e999", '[{"x":\n NaN}]': "NaN", '[{"x": Infinity}]': "Infinity", "[-Infinity]": "-Infinity",
    '[{"x": 99999999999999999999}]': "64 bits", '[{"x": -9223372036854775809}]': "64 bits", "5": "an array or an object",
    '[{"a": "\\u0000"}]': "NUL", '[{"a": "\\ud800"}]': "surrogate", '[{"\\udc00": 1}]': "surrogate", '[{"device": "\udcff"}]': "0xff",
}

READ = """
import os, pathlib, sys
import spiraltorch as st
home = pathlib.Path(os.environ["SPIRALTORCH_HOME"])
for path in sorted(pathlib.Path(sys.argv[1]).iterdir()):
    (home / "tuner.json").unlink(missing_ok=True)
    try:
        st._engine.install_table(str(path))
        print(path.name, ascii((home / "tuner.json").read_text(encoding="utf-8")[:5000]))
    except st.Error as error:
        print(path.name, ascii(str(error)))
"""


def commands(target):
    done = subprocess.run(["ninja", "-C", BUILD, "-t", "commands", target], capture_output=True, text=True, check=False)
    return done.stdout.splitlines()


def again(line, output, changes):
    """Runs a command of the build once more, for another output."""
    words = [word for word in shlex.split(line.removeprefix(": && ").removesuffix(" && :")) if not word.startswith("-DST_JANSSON=")]
    words[words.index("-o") + 1] = str(output)
    subprocess.run([str(changes.get(word, word)) for word in words], cwd=BUILD, check=True, timeout=900,
                   env={name: value for name, value in os.environ.items() if name != "LD_PRELOAD"})


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    """A folder with a package whose engine has no jansson."""
    if "jansson: no" in st._engine.features():
        return PACKAGE.parent
    if not (BUILD / "build.ninja").is_file() or shutil.which("ninja") is None:
        pytest.skip("the package is not in a build folder of ninja's")
    folder = tmp_path_factory.mktemp("plain")
    lines = commands("python/spiraltorch/_engine.abi3.so")
    changes = {}
    for source in ("src/core/base/default_json_parser.c", "src/runtime/engine/version.c"):
        line = next(line for line in lines if line.endswith(source))
        made = re.search(r" -o (\S+)", line)[1]
        changes[made] = folder / Path(made).name
        again(line, changes[made], {})
    (folder / "spiraltorch").mkdir()
    for file in (*PACKAGE.glob("*.py"), *(each.parent for each in PACKAGE.glob("*/__init__.py"))):
        (folder / "spiraltorch" / file.name).symlink_to(file.resolve())
    again(lines[-1], folder / "spiraltorch/_engine.abi3.so", changes)
    return folder


def run(packages, home, *words):
    done = subprocess.run([sys.executable, "-c", *map(str, words)], capture_output=True, text=True, timeout=900,
                          env={**os.environ, "PYTHONPATH": str(packages), "SPIRALTORCH_HOME": str(home)})
    assert done.returncode == 0, done.stderr
    return done


def test_the_engine_has_none(plain, tmp_path):
    assert "jansson: no" in run(plain, tmp_path, "import spiraltorch as st; print(st._engine.features())").stdout


def test_both_say_the_same(plain, tmp_path):
    if plain == PACKAGE.parent:
        pytest.skip("this build has no jansson to compare with")
    for folder in ("texts", "one", "other"):
        (tmp_path / folder).mkdir()
    texts = [text.encode(errors="surrogateescape") for text in [*SAME, *LINES, *VALUES]]
    for number, text in enumerate(texts):
        (tmp_path / f"texts/{number:03}").write_bytes(text)
    one = run(PACKAGE.parent, tmp_path / "one", READ, tmp_path / "texts").stdout.splitlines()
    other = run(plain, tmp_path / "other", READ, tmp_path / "texts").stdout.splitlines()
    assert len(one) == len(other) == len(texts) and sum("ST_E_FORMAT" in line for line in one) > 40
    assert other[:len(SAME)] == one[:len(SAME)]
    for text, left, right in zip(LINES, one[len(SAME):], other[len(SAME):], strict=False):
        lines = [re.search(r"ST_E_FORMAT: .*: line (\d+), column \d+: ", said) for said in (left, right)]
        assert all(lines) and lines[0][1] == lines[1][1], (text, left, right)
    for words, left, right in zip(VALUES.values(), one[-len(VALUES):], other[-len(VALUES):], strict=True):
        assert "ST_E_FORMAT" in left and "ST_E_FORMAT" in right and words in right and "line 0" not in right, (left, right)


def test_tuning_installs_and_contexts_read_it(plain, tmp_path):
    tune = ("import sys, spiraltorch as st\n"
            "found = st.tune([(64, 4096)], [32], kinds=['topk'], dtypes=['float32'], threads=[1], budget=60, out=sys.argv[1],\n"
            "                install=True)\n"
            "st.set_num_threads(1)\n"
            "print(found.installed)\n")
    plan = "import spiraltorch as st; print(*(source['name'] for source in st.plan(64, 4096, 32, device='cpu').as_dict()['sources']))\n"
    said = run(plain, tmp_path / "state", tune + plan, tmp_path / "t.json").stdout.split()
    assert said[0] == "True" and "table" in said
    later = run(plain, tmp_path / "state", "import spiraltorch as st; st.set_num_threads(1)\n" + plan)
    assert "table" in later.stdout.split() and later.stderr == ""


def test_a_bad_installed_table_is_a_warning(plain, tmp_path):
    (tmp_path / "tuner.json").write_text('[{"rows": 1, "rows": 2}]', encoding="utf-8")
    done = run(plain, tmp_path, "import array, spiraltorch as st; print(st.topk(array.array('f', [1, 3, 2]), 1).indices.tolist())")
    assert done.stdout == "[1]\n" and "tuner.json: duplicate object key 'rows'" in done.stderr
