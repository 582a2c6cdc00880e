#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""A compiler for the emulator (ST_SIMT_COMPILER) that optimizes a kernel as Metal's may.

Metal passes each workgroup variable as a `noalias` parameter, so LLVM may move plain loads of it across barriers (gfx-rs/wgpu#4500).
This rewrites a translated kernel in that form, and compiles it with Clang. Kernels that are written by hand for CUDA go to GCC as usual.
Set ST_KERNEL_CACHE=0, because the library's cache does not tell the two compilers apart.

With ST_SIMT_PLAIN_LOADS=1, atomic loads and stores become plain ones, which shows what the model does to a kernel that lacks them.
"""
from __future__ import annotations

import os
import re
import sys
from pathlib import Path

CACHED_COMPILER = str(Path(__file__).with_name("cached_compiler.sh"))
ENTRY = re.compile(r'extern "C" __global__ .* st_main\((?P<parameters>.*)\) \{\s*Kernel kernel\{(?P<names>.*)\};\s*(?P<call>.*)')
OPTIONS = ["-std=c++17", "-O2", "-w", "-fPIC", "-shared", "-nostdlib", "-fvisibility=hidden", "-fno-exceptions", "-fno-vectorize",
           "-fno-slp-vectorize", "-Xclang", "-fconvergent-functions"]


def as_on_metal(text: str, entry: re.Match[str]) -> str:
    """Return the kernel with its workgroup variables and its uniform block as `noalias` references."""
    shared = re.findall(r"^__shared__ .* (\w+);$", text, re.M)
    bindings = re.findall(r"([^,]*?)(\w+)(?:, |$)", entry["parameters"].replace("__grid_constant__", ""))

    parameters = [f"decltype(wgsl::{name}) &__restrict__ {name}" for name in shared]
    parameters += [f"{kind}{'' if '*' in kind else '&__restrict__ '}{name}" for kind, name in bindings]

    kinds = [kind.replace("__restrict__", "") for kind, _ in bindings]
    arguments = shared + [f"*({kind} *)arguments[{i}]" for i, kind in enumerate(kinds)]

    members = "".join(f"decltype(wgsl::{name}) &{name};" for name in shared)
    body = text[:entry.start()].replace("struct Kernel {", "struct Kernel {" + members)
    if os.environ.get("ST_SIMT_PLAIN_LOADS") == "1":
        body = body.replace("volatile ", "")

    return f"""#include "metal_builtins.h"
{body}
SIMT_OPAQUE void metal_main({", ".join(parameters)}) {{ Kernel kernel{{{", ".join([*shared, entry["names"]])}}}; {entry["call"]} }}
static void run(void **arguments) {{ metal_main({", ".join(arguments)}); }}
SIMT_KERNEL(run, "{text.split()[2]}", {len(kinds)}, {", ".join(f"sizeof({kind})" for kind in kinds)})
}}
"""


def main(words: list[str]) -> None:
    source, library = (next(word for word in words if word.endswith(suffix)) for suffix in (".cpp", ".so"))
    text = Path(source).read_text(encoding="utf-8")
    text = text[text.index("#define st_main"):]

    entry = ENTRY.search(text)
    # Only translated kernels match ENTRY. Any other source goes to the usual compiler, with the original arguments.
    if entry is not None:
        Path(source).write_text(as_on_metal(text, entry), encoding="utf-8")
        words = [*OPTIONS, *(word for word in words if word[:2] in ("-I", "-D")), source, "-lm", "-o", library]
        os.environ["ST_SIMT_CXX"] = "clang-22"

    os.execv(CACHED_COMPILER, [CACHED_COMPILER, *words])


if __name__ == "__main__":
    main(sys.argv[1:])
