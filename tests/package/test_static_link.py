# SPDX-License-Identifier: AGPL-3.0-or-later
"""A program that only selects takes no other part from the full static library."""
import json
import re
from pathlib import Path

from building import link_median_program, run
from project_paths import BUILD, ROOT

# Of the tuner, a selection needs only the data on which Self-Rewrite checks a winner.
UNUSED = re.compile(r"/src/(ml|algorithms|core/spectral|core/tensor)/|/src/runtime/tuner/(?!probe_data|unit_data)"
                    r"|/src/backends/gpu/fft/|/src/runtime/engine/\w*(fft|twiddle)")


def test_only_selection_is_linked(tmp_path):
    features = json.loads(run([BUILD / "spiraltorch", "version", "--json"]))["features"]
    libraries = [f"-l{name}" for name in ("jansson", "hiredis") if features[name] != "no"]
    link_median_program(tmp_path, *libraries, "-ldl", "-Wl,-u,st_context_create", "-Wl,-Map=median.map")  # with a context too
    members = set(re.findall(r"libspiraltorch\.a\((\w+\.c)\.o\)", (tmp_path / "median.map").read_text(encoding="utf-8")))
    assert {"context.c", "select.c"} <= members
    sources = [entry["file"] for entry in json.loads((BUILD / "compile_commands.json").read_text(encoding="utf-8"))]
    # An archive names its members without their folders, so a name that a needed file has too says nothing.
    needed = {Path(source).name for source in sources if "/src/" in source and not UNUSED.search(source)}
    assert members & {Path(source).name for source in sources if UNUSED.search(source)} - needed == set()


def test_a_filter_and_a_sampler_link_no_other_library(tmp_path):
    page = (ROOT / "docs/guide/c.md").read_text(encoding="utf-8")
    (tmp_path / "denoise.c").write_text(re.search(r"^```c\n(/\* denoise.*?)^```", page, re.M | re.S)[1], encoding="utf-8")
    run(["cc", "denoise.c", f"-I{ROOT}/include", "-Wl,-u,st_sample", BUILD / "libspiraltorch.a", "-lm", "-pthread", "-o", "denoise"],
        tmp_path)
    assert run([tmp_path / "denoise"]) == "10 10 20 20\n"
    assert re.findall(r"st_(?:gpu|redis|zip|json|spiralk|table)_\w+", run(["nm", tmp_path / "denoise"])) == []
