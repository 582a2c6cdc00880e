# SPDX-License-Identifier: AGPL-3.0-or-later
"""The manual lists exactly the packages and versions that tests/libraries compares with PyTorch."""
import re
import runpy

import pytest
from project_paths import ROOT

environments = pytest.importorskip("environments")


def text(path):
    return (ROOT / path).read_text(encoding="utf-8")


def pinned_versions():
    pins = [*environments.EXTRA, *environments.entries(text("tests/requirements.txt"))]
    return dict(pin.split("==") for pin in pins)


def test_the_list_has_the_tested_packages():
    listed = dict(re.findall(r"^\| ([a-z-]+) \| ([\d.]+) \|", text("docs/ml/libraries.md"), re.MULTILINE))
    examples = re.findall(r'"([a-z-]+)": \["run_', text("tests/libraries/test_examples.py"))
    programs = re.findall(r'results_of\("\w+", "([a-z-]+)"', text("tests/libraries/test_programs.py"))
    assert listed.keys() == {*examples, *programs, "transformers", "accelerate"}  # the program for diffusers uses accelerate
    versions = pinned_versions()
    assert [name for name, version in listed.items() if not f"{versions[name]}.".startswith(f"{version}.")] == []
    in_errors = runpy.run_path(ROOT / "bindings/python/spiraltorch/_core/supported_packages.py")["TESTED"]
    assert in_errors == {name: versions[name] for name in listed}


def test_the_page_of_transformers_has_the_tested_versions():
    listed = re.findall(r"\b\d+\.\d+\.\d+\b", text("docs/ml/libraries.md").partition("\n## transformers\n")[2])
    assert listed == [*environments.OLDER_TRANSFORMERS, pinned_versions()["transformers"]]


def test_each_extra_package_has_its_pins():
    assert set(environments.PINS.iterdir()) == set(map(environments.pins_of, environments.EXTRA))
