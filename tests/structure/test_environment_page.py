# SPDX-License-Identifier: AGPL-3.0-or-later
"""docs/reference/environment-variables.md lists exactly the environment variables that the sources read."""
import re

from project_paths import ROOT

PAGE = ROOT / "docs/reference/environment-variables.md"
FOLDERS = ("src", "cli", "bindings", "mpi")
READS_ENVIRONMENT = re.compile(r"\b(?:getenv|secure_getenv|st_variable|st_path_variable|st_switch_variable)\(|\bos\.environ")
# Names often reach getenv through a helper, so every "UPPER_CASE" literal in a file that reads the environment counts.
WITH_UNDERSCORE = re.compile(r'"([A-Z]+(?:_[A-Z0-9]+)+)"')
# A single word such as "HOME" counts only as a first argument or a macro, which excludes the placeholders of help texts.
SINGLE_WORD = re.compile(r'(?:\w\(|environ\[|#define \w+ )"([A-Z]+)"')
# A value of CUDA_DEVICE_ORDER, and a variable that the CLI only sets.
NOT_READ = {"PCI_BUS_ID", "NODEVICE_SELECT"}


def variables_in(source):
    if not READS_ENVIRONMENT.search(source):
        return set()
    names = WITH_UNDERSCORE.findall(source) + SINGLE_WORD.findall(source)
    names += [prefix + suffix for prefix in re.findall(r'"([A-Z_]+_)%s"', source) for suffix in re.findall(r'"([A-Z]+)"', source)]
    return set(names) - NOT_READ


def test_the_table_matches_the_sources():
    read = set()
    for folder in FOLDERS:
        for path in (ROOT / folder).rglob("*"):
            if path.suffix in {".c", ".h", ".inc", ".py"}:
                read |= variables_in(path.read_text(encoding="utf-8"))
    first_cells = re.findall(r"^\| (`[^|]+)\|", PAGE.read_text(encoding="utf-8"), re.M)
    assert sorted(re.findall(r"`(\w+)`", " ".join(first_cells))) == sorted(read)


def test_variables_are_found_through_helpers():
    source = 'getenv(name); read_switch("ST_NEW"); names[] = {"CPU", "HIP"}; snprintf(name, size, "ST_LIMIT_%s", names[i]);'
    assert variables_in(source) == {"ST_NEW", "ST_LIMIT_CPU", "ST_LIMIT_HIP"}
    assert variables_in('os.environ.get("WORLD_SIZE")') == {"WORLD_SIZE"}
    assert variables_in('getenv("TERM"); option("--out", "FILE");') == {"TERM"}
    assert variables_in('return "ST_OK";') == set()
