# SPDX-License-Identifier: AGPL-3.0-or-later
"""A table that is compiled into the library with ST_TABLE_HEADER takes part in plans."""
import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from cli_program import PROGRAM, SANITIZER, run
from project_paths import CC

ROOT = Path(__file__).resolve().parents[2]
HEURISTICS_NONE = 2
GPU = {"rows": 1024, "cols_min": 65536, "cols_max": 262143, "k_max": 4096, "sg": True, "mk": 1, "tile": 2048}
CPU = [{"rows": 1024, "cols_min": 100, "cols_max": 999, "k_max": 99, "sg": sg, "backend": "cpu", "kind": "bottomk", "dtype": "f64",
        "threads": threads, "mk": mk, "n": 9, "gain": 0.25} for sg in (True, False) for threads, mk in ((1, 3), (2, 0))]
LIMITED = [{"rows": rows, "rows_max": rows, "cols_min": cols, "cols_max": cols, "k_max": 99, "sg": sg, "backend": "cpu", "kind": "bottomk",
            "dtype": "f32", "exact_dtype": True, "mk": 3} for sg in (True, False) for rows, cols in ((1024, 2000), (1023, 3000))]
EXPLAIN = r"""
#include <spiraltorch/spiraltorch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "engine/context_state.h"
/* Passes on what other machines recommend for the request, as the thread that reads Redis does. */
static void recommend(st_context *context, const st_rank_request *request, int mk) {
    st_plan plan;
    st_plan_with_choice(context, request, "cpu", &(st_choice){.mk = mk, .mkd = 4 * (mk == 2), .tile = 64, .ctile = 16384}, &plan);
    const st_bucket bucket = st_bucket_of(&plan.request, "", 0);
    const st_shared_wish hint = {0, bucket.kind, bucket.bytes, bucket.threads, bucket.rows, bucket.cols, bucket.kept, plan.choice, 0.04};
    st_wish_board_put(st_learner_wishes(context->learner), &context->resources.host, &hint, 1);
}
int main(int argc, char **argv) { /* cpu|gpu KIND DTYPE COLS K THREADS HEURISTICS */
    static char text[16384];
    const st_context_options options = {.struct_size = sizeof options, .threads = atoi(argv[6]), .heuristics = atoi(argv[7])};
    const st_device_caps caps = st_caps_wgpu(32, 1, 256);
    const int is_gpu = argc == 8 && strcmp(argv[1], "gpu") == 0;
    st_context *context;
    st_rank_request request;
    uint64_t length;
    st_rank_request_init(&request, strcmp(argv[2], "topk") == 0 ? ST_TOPK : ST_BOTTOMK, 1024, atoi(argv[4]), atoi(argv[5]));
    request.dtype = st_dtype_from_name(argv[3]);
    if (getenv("UNSORTED") != NULL) request.order = ST_UNSORTED;
    if (st_context_create(&options, &context) != ST_OK) return 1;
    if (getenv("RECOMMENDED_MK") != NULL) recommend(context, &request, atoi(getenv("RECOMMENDED_MK")));
    if (st_plan_explain(context, &request, is_gpu ? NULL : "cpu", is_gpu ? &caps : NULL, 1, text, sizeof text, &length) != ST_OK) return 1;
    st_context_destroy(context);
    return puts(text) < 0;
}
"""
pytestmark = pytest.mark.skipif(SANITIZER is not None or "jansson: no" in run("version", check=0).out,
                                reason="needs Jansson, and a library that links without a sanitizer")


def write_header(folder, entries):
    (folder / "table.json").write_text(json.dumps(entries))
    run("table", folder / "table.json", "--header", folder / "built_in.h", check=0)
    return folder / "built_in.h"


def build(folder, header):
    """Link a program with choose.c compiled as ST_TABLE_HEADER has it compiled. Return a function that explains a plan."""
    (folder / "explain.c").write_text(EXPLAIN)
    groups = [f"-I{ROOT}/src/{group}" for group in ("core", "backends", "runtime")]
    libraries = ["-ljansson", *["-lhiredis"] * ("hiredis: no" not in run("version", check=0).out), "-lm", "-ldl", "-pthread"]
    subprocess.run([CC, "-std=gnu23", "-Wall", "-Wextra", "-Werror", f'-DST_TABLE_HEADER="{header}"', f"-I{ROOT}/include", *groups,
                    folder / "explain.c", ROOT / "src/runtime/plan/choose.c", Path(PROGRAM).parent / "libspiraltorch.a", *libraries,
                    "-o", folder / "explain"], check=True, timeout=900)

    def explain(*request, threads=1, heuristics=0, **variables):
        done = subprocess.run([folder / "explain", *map(str, (*request, threads, heuristics))], capture_output=True, check=True,
                              timeout=900, env={**os.environ, "SPIRALTORCH_HOME": str(folder / "none"), **variables})
        plan = json.loads(done.stdout)
        return plan, next((source for source in plan["sources"] if source["name"] == "table"), None)

    return explain


@pytest.fixture(scope="module", params=["current", "release 0.6.0"])
def explain(request, tmp_path_factory):
    """Release 0.6.0 wrote its header from the same entries."""
    folder = tmp_path_factory.mktemp("built_in")
    if request.param == "current":
        return build(folder, write_header(folder, [{**GPU, "dtype": "f32"}, *CPU, *LIMITED]))
    return build(folder, ROOT / "tests/released/7/stored/table_header.txt")


def check_gpu_entry(explain):
    plan, table = explain("gpu", "topk", "f32", 65536, 1024)
    assert (plan["source"], plan["choice"]["mk"], plan["choice"]["tile"]) == ("table", 1, 2048)
    assert table["rules"] == ["built-in table entry 1"]
    assert explain("gpu", "topk", "f32", 65535, 1024)[1] is None
    assert explain("cpu", "topk", "f32", 65536, 1024)[1] is None


def test_an_entry_without_a_backend_is_for_gpus(explain):
    check_gpu_entry(explain)


def test_a_header_of_an_earlier_release_is_for_gpus(tmp_path):
    header = write_header(tmp_path, [GPU])
    header.write_text(re.sub(r"/\* What each entry applies to.*(?=#endif)", "", header.read_text(), flags=re.S))  # they wrote no keys
    assert "st_table_entries" not in header.read_text()
    check_gpu_entry(build(tmp_path, header))


def test_an_entry_that_names_its_backend(explain):
    for threads, mk in ((1, 3), (2, 0)):
        plan, table = explain("cpu", "bottomk", "i64", 500, 10, threads=threads)
        assert (plan["source"], plan["choice"]["mk"]) == ("table", mk)
        assert mk != 3 or table["score"] == pytest.approx(0.25 + 0.1)  # its gain and the table weight
    for other in (("cpu", "topk", "f64"), ("cpu", "bottomk", "f32"), ("gpu", "bottomk", "f64")):
        assert explain(*other, 500, 10)[1] is None


def test_an_entry_holds_to_the_column(explain):
    sources = [explain("cpu", "bottomk", "f32", cols, 10)[0]["source"] for cols in (1999, 2000, 2001)]
    assert sources == ["fallback", "table", "fallback"]


def test_a_hint_from_other_machines_replaces_the_table_only_if_the_planner_follows_it(explain):
    request = ("cpu", "bottomk", "f32", 2000, 10)
    followed, _ = explain(*request, ST_SELF_REWRITE="1", RECOMMENDED_MK="2")
    assert (followed["source"], followed["choice"]["tile"]) == ("softlogic", 64)

    too_slow, table = explain(*request, ST_SELF_REWRITE="1", RECOMMENDED_MK="0")
    assert (too_slow["source"], too_slow["choice"]["mk"]) == ("table", 3) and table is not None
    assert "other machines" in too_slow["notes"][0]


def test_a_header_leaves_out_entries_of_unsorted_calls(tmp_path):
    explain = build(tmp_path, write_header(tmp_path, [{**GPU, "dtype": "f32", "device": "A GPU unsorted"}]))
    assert explain("gpu", "topk", "f32", GPU["cols_min"], 10)[1] is None
    assert "A GPU" not in (tmp_path / "built_in.h").read_text()


def test_only_unmeasured_entries_apply_to_unsorted_calls(explain):
    assert explain("cpu", "bottomk", "f64", 500, 10, UNSORTED="1")[1] is None
    assert explain("cpu", "bottomk", "f32", 2000, 10, UNSORTED="1")[1] is not None


def test_the_limits_of_an_entry(explain):
    assert explain("cpu", "bottomk", "f32", 2000, 10)[1] is not None
    assert explain("cpu", "bottomk", "i32", 2000, 10)[1] is None
    assert explain("cpu", "bottomk", "f32", 3000, 10)[1] is None


def test_rules_and_an_installed_table_come_first(explain, tmp_path):
    request = ("gpu", "topk", "f32", 65536, 1024)
    assert explain(*request, SPIRAL_HEUR_K="tile: 512")[0]["choice"]["tile"] == 512
    assert explain(*request, heuristics=HEURISTICS_NONE)[1] is None
    (tmp_path / "tuner.json").write_text(json.dumps([{**GPU, "cols_max": 70000, "tile": 1024, "trusted": True}]))
    assert explain(*request, SPIRALTORCH_HOME=str(tmp_path))[1]["rules"][0].endswith("tuner.json entry 1")
    assert explain("gpu", "topk", "f32", 70001, 1024, SPIRALTORCH_HOME=str(tmp_path))[1]["rules"] == ["built-in table entry 1"]
