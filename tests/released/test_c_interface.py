# SPDX-License-Identifier: AGPL-3.0-or-later
"""A program that was built for a release finds all that it was built for: functions with the same parameters, structs of the
same layout, constants of the same values. interface.abi.gz is that release's library as abidw describes it."""
import gzip
import platform
import re
import shutil
import subprocess

import pytest

from layout import code_of, constants, functions, measured, structs
from library import LIBRARY, RECORDED, RELEASED, ROOT, described, exported, own_environment, restore

# Structs that may get fields at their end, with the last field that each had:
# src/core/base/struct_compat.h lists them, and says why no other may.
SIZED = dict(re.findall(r"^#define ST_LAST_(st_\w+) (\w+)$", (ROOT / "src/core/base/struct_compat.h").read_text(encoding="utf-8"), re.M))
# So may those that the library makes for a backend, which reads what it knows.
MAY_GROW = {*SIZED, "st_backend_band", "st_backend_buffers", "st_backend_services"}
# Constants that say how much something may be: a later release may allow more.
LIMITS = {"ST_RACE_MOST", "ST_SPIRALK_BYTES", "ST_SPIRALK_DEPTH", "ST_SPIRALK_STATEMENTS", "ST_TABLE_MOST_BYTES", "ST_TABLE_MOST_ENTRIES"}

each_release = pytest.mark.parametrize("release", [RELEASED, *RECORDED], ids=lambda release: release.name)


@pytest.fixture
def include(release, tmp_path):
    """All headers of a release, also those that its record shares with an earlier one."""
    if (release / "include").exists():
        shutil.copytree(release / "include", tmp_path / "include")
    restore(release, "include", tmp_path)
    return tmp_path / "include"


# ---- the library -----------------------------------------------------------------------------------------------------

def opaque(*descriptions):
    """Structs that public headers name alone. A description has some of them, since private headers may be called as public ones are."""
    defined = structs(code_of(ROOT / "include/spiraltorch"))
    named = {name for each in descriptions for name in re.findall("<class-decl name='(\\w+)'", each.read_text(encoding="utf-8"))}
    return sorted(named - set(defined))


def broken(old, new, folder):
    """What abidiff says of all that a program built for the old library may miss in the new one; "" where that is nothing."""
    may_grow = folder / "may_grow.abignore"
    may_grow.write_text(f"[suppress_type]\ntype_kind = struct\nname_regexp = ^({'|'.join(sorted(MAY_GROW))})$\n"
                        "has_data_member_inserted_at = end\n"
                        f"[suppress_type]\ntype_kind = struct\nname_regexp = ^({'|'.join(opaque(old, new))})$\n", encoding="utf-8")
    done = subprocess.run(["abidiff", "--no-added-syms", "--suppressions", str(may_grow), str(old), str(new)], capture_output=True,
                          text=True, timeout=120, check=False)
    return "" if done.returncode == 0 else done.stdout + done.stderr


needs_abidiff = pytest.mark.skipif(shutil.which("abidiff") is None, reason="abidiff is not here (Debian: abigail-tools)")


@pytest.fixture(scope="module")
def new(tmp_path_factory):
    """The description of this build's library."""
    return described(LIBRARY, ROOT / "include/spiraltorch", tmp_path_factory.mktemp("abi") / "new.abi")


@needs_abidiff
@pytest.mark.skipif(platform.machine() != "x86_64", reason="the description is that of an x86-64 library")
@each_release
def test_the_library_offers_what_it_did(release, include, new, tmp_path):
    old = tmp_path / "old.abi"
    old.write_bytes(gzip.decompress((release / "interface.abi.gz").read_bytes()))
    assert len(re.findall("<function-decl ", old.read_text(encoding="utf-8"))) == len(functions(code_of(include)))
    assert "<function-decl " in new.read_text(encoding="utf-8"), "the library has no debug information"
    assert broken(old, new, tmp_path) == ""


SMALL = """
#include <stdint.h>
typedef struct st_text_options { uint32_t struct_size; int32_t a; INSERTED int64_t b; APPENDED } st_text_options;
typedef struct st_plan { uint32_t struct_size; int32_t a; GROWN } st_plan;
"""
CALLS = """
#include "small.h"
int32_t st_read(const st_text_options *options, st_plan *plan) { return options->a + plan->a; }
int32_t st_kept(TYPE a) { return a != 0; }
OTHERS
"""


@needs_abidiff
def test_what_breaks_programs_is_found(tmp_path):
    def library(name, **edits):
        folder = tmp_path / name
        folder.mkdir()
        words = {"INSERTED": "", "APPENDED": "", "GROWN": "", "TYPE": "int32_t", "OTHERS": "int32_t st_other(void) { return 1; }", **edits}
        for file, text in (("small.h", SMALL), ("small.c", CALLS)):
            (folder / file).write_text(re.sub("|".join(words), lambda match: words[match[0]], text), encoding="utf-8")
        subprocess.run(["cc", "-g", "-shared", "-fPIC", "-o", str(folder / "small.so"), str(folder / "small.c")], check=True, timeout=60)
        return described(folder / "small.so", folder, folder / "small.abi")

    old = library("old")
    assert broken(old, library("same"), tmp_path) == ""
    assert broken(old, library("more", OTHERS="int st_other(void) { return 1; } int st_more(void) { return 2; }"), tmp_path) == ""
    assert broken(old, library("appended", APPENDED="int64_t c;"), tmp_path) == ""
    assert "st_other" in broken(old, library("removed", OTHERS=""), tmp_path)
    assert "st_kept" in broken(old, library("changed", TYPE="int64_t"), tmp_path)
    assert "st_plan" in broken(old, library("grown", GROWN="int64_t c;"), tmp_path)
    assert "st_text_options" in broken(old, library("inserted", INSERTED="int32_t x;"), tmp_path)


def test_functions_keep_their_release():
    shown = exported(LIBRARY)
    first = set((RELEASED.parent / "SPIRALTORCH_0.txt").read_text(encoding="utf-8").split())
    assert len(first) == 511 and first - set(shown) == set()
    moved = {name for name in first if shown[name] != "SPIRALTORCH_0"}
    assert moved == set(), "programs that call them no longer start"
    assert {name for name, release in shown.items() if release == "SPIRALTORCH_0"} == first, "not yet named in cmake/spiraltorch.map"


@pytest.mark.parametrize("release", RECORDED, ids=lambda release: release.name)
def test_symbols_keep_their_versions(release, include):
    old = dict(map(str.split, (release / "symbols.txt").read_text(encoding="utf-8").splitlines()))
    assert sorted(old) == functions(code_of(include))
    assert old.items() - exported(LIBRARY).items() == set()


def test_a_program_ends_at_its_start_where_the_library_is_older(tmp_path):
    program, older = tmp_path / "program", tmp_path / "libspiraltorch.so.0"
    (tmp_path / "program.c").write_text("#include <stdio.h>\n#include <spiraltorch/spiraltorch.h>\n"
                                        'int main(void) { puts("started"); return st_version_number() == 0; }\n', encoding="utf-8")
    (tmp_path / "older.c").write_text("int st_version(void) { return 0; }\n", encoding="utf-8")
    (tmp_path / "older.map").write_text("SPIRALTORCH_0 { global: st_*; local: *; };\n", encoding="utf-8")
    subprocess.run(["cc", f"-I{ROOT / 'include'}", str(tmp_path / "program.c"), str(LIBRARY), "-o", str(program)], check=True, timeout=60)
    subprocess.run(["cc", "-shared", "-fPIC", f"-Wl,-soname,{older.name},--version-script={tmp_path / 'older.map'}",
                    str(tmp_path / "older.c"), "-o", str(older)], check=True, timeout=60)
    for folder, starts in ((LIBRARY.parent, True), (tmp_path, False)):
        done = subprocess.run([str(program)], capture_output=True, text=True, timeout=60, check=False,
                              env=own_environment(tmp_path / "state", LD_LIBRARY_PATH=str(folder)))
        assert (done.stdout == "started\n", done.returncode == 0, "SPIRALTORCH_0_2" in done.stderr) == (starts, starts, not starts)


# ---- the headers -----------------------------------------------------------------------------------------------------

def complaints(old, new, may_grow=frozenset(MAY_GROW), limits=frozenset(LIMITS)):
    """What differs between two results of layout.measured, but for what may."""
    found = []
    for name, was in old.items():
        now = new.get(name)
        if name in may_grow and now is not None and now > was or name in limits and now is not None and now >= was:
            continue
        if now != was:
            found.append(f"{name} was {was}, and is {now}")
    for name in new:
        struct = name.partition(".")[0]
        if name not in old and struct != name and struct in old and new[name][0] < old[struct]:
            found.append(f"{name} lies in bytes that {struct} had before: sizeof does not tell it apart")
    return found


@each_release
def test_headers_have_the_same_numbers(release, include, tmp_path):
    old = measured(include, tmp_path)
    assert len(old) == 563 if release == RELEASED else len(old) > 563
    assert complaints(old, measured(ROOT / "include", tmp_path)) == []


def test_the_first_headers_are_parsed_whole():
    code = code_of(RELEASED / "include")
    assert len(functions(code)) == 299 and len(structs(code)) == 53 and len(constants(code)) == 102


@each_release
def test_each_header_declares_what_it_did(include):
    """A program may include a single header, so a declaration can move only to a header that the old one includes."""
    def reachable(name, seen):
        seen.add(name)
        text = (ROOT / "include/spiraltorch" / name).read_text(encoding="utf-8")
        included = re.findall(r'^#include [<"]spiraltorch/([\w.]+)', text, re.M) + re.findall(r'^#include "([\w.]+)"', text, re.M)
        return text + "".join(reachable(each, seen) for each in included if each not in seen)

    for header in (include / "spiraltorch").iterdir():
        assert set(functions(header.read_text(encoding="utf-8"))) - set(functions(reachable(header.name, set()))) == set(), header.name


def test_structs_that_may_grow_are_listed_with_their_last_field():
    present, released = structs(code_of(ROOT / "include")), structs(code_of(RELEASED / "include"))
    assert len(SIZED) >= 29 and {present[name][0] for name in MAY_GROW} == {"struct_size"}
    for name, last in SIZED.items():  # a struct that is newer was released with what it has, or will be
        assert last == released[name][-1] if name in released else last in present[name], name
    source = "".join(path.read_text(encoding="utf-8") for path in sorted((ROOT / "src").rglob("*.c")))
    ways = {way: set(re.findall(rf"\bST_SIZED_{way}\((st_\w+)", source)) for way in ("READ", "CHECK", "WRITE")}
    assert ways["READ"] | ways["CHECK"] == set(SIZED) and ways["CHECK"] == ways["WRITE"], "read or written in another way"
    assert set(re.findall(r"set it to sizeof\((st_\w+)\)", source)) & MAY_GROW == set(), "refused where it is smaller"
    filled = set(re.findall(r"\bvoid st_\w+_init\((st_\w+) \*", code_of(ROOT / "include")))
    assert "st_rank_request" in filled and filled & MAY_GROW == set()


def test_structs_that_change_are_found(tmp_path):
    """On copies of the headers, with one edit each."""
    old = measured(RELEASED / "include", tmp_path)

    def edited(file, text, other):
        folder = tmp_path / "include"
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(RELEASED / "include", folder)
        header = folder / "spiraltorch" / file
        content = header.read_text(encoding="utf-8")
        assert content.count(text) == 1
        header.write_text(content.replace(text, other), encoding="utf-8")
        return complaints(old, measured(folder, tmp_path))

    end = "} st_text_options;"
    assert edited("io.h", end, "int64_t more; " + end) == []
    end = "} st_table_entry;"  # which ends in 4 bytes that no field uses
    assert edited("table.h", end, "int64_t more; " + end) == []
    assert edited("table.h", end, "int32_t more; " + end) == [
        "st_table_entry.more lies in bytes that st_table_entry had before: sizeof does not tell it apart"]
    assert edited("rank.h", "} st_plan;", "int64_t more; } st_plan;") == ["st_plan was 328, and is 336"]
    assert "ST_MIDK was 2, and is 5" in edited("rank.h", "ST_MIDK = 2", "ST_MIDK = 5")
