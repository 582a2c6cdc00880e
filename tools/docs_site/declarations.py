# SPDX-License-Identifier: AGPL-3.0-or-later
"""The C and JavaScript references, from the comments and declarations of headers and .d.ts files.

This is a line filter, not a parser. It relies on the style of those files: a declaration starts on a new line, and its comment precedes it.
"""
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from prose import ReferencePage, fence, heading, render, summary

COMMENT = re.compile(r"/\*.*?\*/", re.S)
C_BOILERPLATE = re.compile(r"^(#ifdef __cplusplus\n.*\n#endif|#ifndef \w+_H\n#define \w+_H|#include .*|/\* SPDX.*|#endif\s*\Z)$", re.M)
FORMATTER_SWITCH = re.compile(r"^/\* clang-format \w+ \*/\n", re.M)
SECTION = re.compile(r"-{3,} (.*?) -{3,}")
MEMBER = re.compile(r"(?:static |readonly )*(\w+)")


@dataclass
class Declaration:
    comment: str
    code: str  # empty after a comment that stands alone
    adjacent: bool  # no blank line or comment separates it from the previous declaration


def uncomment(comment: str) -> str:
    return re.sub(r"^ *\* ?", "", re.sub(r"^/\*+ *| *\*/$", "", comment.strip()), flags=re.M).strip("\n")


def is_complete(code: str) -> bool:
    bare = COMMENT.sub("", code).strip()
    if bare.endswith("\\"):  # a macro continues
        return False
    return "/*" not in bare and bare.count("{") == bare.count("}") and (not bare or bare[0] == "#" or bare[-1] in ";}")


def split(source: str) -> Iterator[Declaration]:
    """The top-level declarations of C or TypeScript source."""
    comment, pending, adjacent = "", "", False
    for line in [*source.splitlines(), ""]:
        pending += line + "\n"
        if not is_complete(pending):
            continue
        if COMMENT.sub("", pending).strip():
            yield Declaration(comment, pending.rstrip(), adjacent)
            comment, adjacent = "", True
        else:
            if comment:
                yield Declaration(comment, "", False)
            comment, adjacent = uncomment(pending), False
        pending = ""
    if pending:
        raise ValueError(f"unterminated declaration: {pending[:80]!r}")


def c_names(code: str) -> list[str]:
    """The functions, types, macros and enum constants that the code declares."""
    bare = COMMENT.sub("", code)
    patterns = (r"^ST_API [^;(]*?(\w+)\(", r"^typedef [^;{(]*\(\*(\w+)\)", r"^typedef [^;{(]*?(\w+);", r"^(?:typedef .*)?\} *(\w+);",
                r"^struct (\w+) \{", r"^#define (\w+)", r"\b(ST_\w+)(?= =|,|\s*\})")
    return list(dict.fromkeys(match[match.lastindex or 0] for match in re.finditer("|".join(patterns), bare, re.M)))


def c_groups(header: Path) -> list[Declaration]:
    """Adjacent declarations share the comment above the first."""
    groups: list[Declaration] = []
    for each in split(C_BOILERPLATE.sub("", FORMATTER_SWITCH.sub("", header.read_text(encoding="utf-8")))):
        if each.adjacent:
            groups[-1].code += "\n" + each.code
        else:
            groups.append(each)
    return groups


def c_pages(root: Path) -> Iterator[ReferencePage]:
    paths = sorted([*root.glob("include/**/*.h"), *root.glob("mpi/include/**/*.h")], key=lambda path: path.name)
    headers = {path: c_groups(path) for path in paths}
    links = {name: f"{path.stem}_h.html#{name}" for path, groups in headers.items() for group in groups for name in c_names(group.code)}
    links |= {path.name: f"{path.stem}_h.html" for path in paths}
    for path, (opening, *groups) in headers.items():
        source = path.relative_to(root).as_posix()
        about = opening.comment.removeprefix(f"{path.name} - ")
        about = about if re.match(r"\w*[_A-Z]", about) else about[:1].upper() + about[1:]
        parts = [fence(f"#include <{source.partition('include/')[2]}>", "c"), render(about, "c", links)]
        level = 2
        for group in groups:
            comment, names = group.comment, c_names(group.code)
            if section := SECTION.match(comment):
                parts.append(f"## {section[1][:1].upper()}{section[1][1:]}")
                comment, level = comment[section.end():].strip(), 3
            # Drop "ST_API ", and shift continuation lines by as much.
            code = re.sub(r"^ST_API .*(?:\n {7}.*)*", lambda match: re.sub(r"^.{7}", "", match[0], flags=re.M), group.code, flags=re.M)
            parts += [heading(*names, level=level) if names else "", render(comment, "c", links), fence(code, "c")]
        # The suffix keeps index.h from becoming the folder's index page.
        yield ReferencePage(f"{path.stem}_h", path.name, summary(about), "\n\n".join(parts), source)


def javascript_members(owner: str, body: str) -> Iterator[str]:
    """An entry for each member of a class or interface. Overloads share one."""
    members: dict[str, list[Declaration]] = {}
    for each in split(textwrap.dedent(body)):
        if name := MEMBER.match(each.code):
            members.setdefault(name[1], []).append(each)
    for member, overloads in members.items():
        yield heading(f"{owner}.{member}", level=3)
        yield fence("\n".join(each.code for each in overloads), "typescript")
        yield from (render(each.comment, "typescript") for each in overloads)


def javascript_pages(root: Path) -> Iterator[ReferencePage]:
    for path in sorted(root.glob("web/src/*.d.ts"), key=lambda path: (path.name != "spiraltorch.d.ts", path.name)):
        parts, names = [], []
        for each in split(re.sub(r"^(//|import ).*", "", path.read_text(encoding="utf-8"), flags=re.M)):
            declared = re.match(r"export (?:declare )?(\w+) (\w+)", each.code)
            if not declared:
                parts += [render(each.comment, "typescript"), fence(each.code, "typescript")]
                continue
            kind, name = declared.groups()
            head, _, body = each.code.partition(" {\n")
            has_methods = kind in ("class", "interface") and re.search(r"^ {4}(static )?\w+[<(]", body, re.M)
            parts += [heading(name), fence(head if has_methods else each.code, "typescript"), render(each.comment, "typescript")]
            if has_methods:
                parts += javascript_members(name, body.removesuffix("}"))
            if kind in ("class", "function"):
                names.append(f"`{name}`")
        name = path.name.removesuffix(".d.ts")
        yield ReferencePage(name, f"{name}.js", ", ".join(names), "\n\n".join(parts), path.relative_to(root).as_posix())
