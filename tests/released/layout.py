# SPDX-License-Identifier: AGPL-3.0-or-later
"""What headers say of numbers: the sizes of public structs, where their fields lie, and the values of constants."""
import re
import subprocess


def code_of(folder):
    """All headers of a folder, without comments."""
    text = "\n".join(path.read_text(encoding="utf-8") for path in sorted(folder.rglob("*.h")))
    return re.sub(r"/\*.*?\*/", " ", text, flags=re.S)


def functions(code):
    return sorted(set(re.findall(r"^ST_API\b[^;]*?\b(st_\w+)\s*\(", code, re.M)))


def structs(code):
    """The fields of each public struct, in their order."""
    found = {}
    for name, body in re.findall(r"typedef struct (st_\w+) \{(.*?)\} \1;", code, re.S):
        body = re.sub(r"\(\*(\w+)\)\s*\([^;]*\)", r"\1", body)  # a pointer to a function is a field like others
        found[name] = [re.sub(r"\[.*", "", field).split()[-1].lstrip("*") for line in body.split(";") if line.strip()
                       for field in line.split(",")]
    return found


def grow(folder, names):
    """Gives structs of a copy of the headers new fields at their end, as a later release may."""
    for path in folder.rglob("*.h"):
        text = path.read_text(encoding="utf-8")
        path.write_text(re.sub(rf"^\}} ({'|'.join(names)});$", r"    uint64_t later[4];\n} \1;", text, flags=re.M), encoding="utf-8")


def constants(code):
    """The enumerators. Those of the elementwise operators come from their list, whose length may grow."""
    code = re.sub(r"enum \{ ST_ELEMENTWISE_LIST.*", "", code)
    listed = {"ST_MAP_" + name for name in re.findall(r"^ +X\((\w+), \d,", code, re.M)}
    return sorted(listed | set(re.findall(r"\b(ST_[A-Z0-9_]+)\b", " ".join(re.findall(r"\benum \{(.*?)\}", code, re.S)))))


def measured(include, folder):
    """{"st_plan": its size, "st_plan.choice": (offset, size), "ST_TOPK": its value}, as a compiler sees the headers."""
    code = code_of(include)
    lines = []
    for name, fields in structs(code).items():
        lines.append(f'    printf("{name} %zu 0\\n", sizeof({name}));')
        lines += [f'    printf("{name}.{field} %zu %zu\\n", offsetof({name}, {field}), sizeof((({name} *)0)->{field}));'
                  for field in fields]
    lines += [f'    printf("{name} %lld 0\\n", (long long){name});' for name in constants(code)]
    source, program = folder / "layout.c", folder / "layout"
    source.write_text("#include <stddef.h>\n#include <stdio.h>\n#include <spiraltorch/spiraltorch.h>\nint main(void) {\n"
                      + "\n".join(lines) + "\n    return 0;\n}\n", encoding="utf-8")
    subprocess.run(["cc", "-std=c17", f"-I{include}", str(source), "-o", str(program)], check=True, timeout=60)
    said = subprocess.run([str(program)], capture_output=True, text=True, check=True, timeout=60).stdout
    numbers = {name: (int(first), int(second)) for name, first, second in map(str.split, said.splitlines())}
    return {name: pair if "." in name else pair[0] for name, pair in numbers.items()}
