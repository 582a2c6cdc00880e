# SPDX-License-Identifier: AGPL-3.0-or-later
"""A compiled Python extension keeps working with later packages, so the structs that spiraltorch_python.h passes never change.

No SONAME guards an extension, and an _init function would write beyond its shorter request. If one of these structs must change, the
capsule needs a new name, so that an older extension fails at its import.
"""

import re

import pytest
from library import ROOT

STRUCTS = {
    "st_rank_request": """uint32_t struct_size; int32_t kind; st_dtype dtype; st_dtype index_dtype; int32_t nan_rule; int32_t order;
        int32_t outputs; int32_t descending; int32_t threads; int64_t rows, cols; int64_t k; int64_t lo, hi; int64_t row_stride;
        int64_t col_stride;""",
    "st_quantile_request": """uint32_t struct_size; st_dtype dtype; int32_t method; int32_t nan; int32_t threads; int64_t rows, cols;
        int64_t row_stride; int64_t col_stride; int64_t count; int64_t value_row_stride; int64_t value_stride; const char *device;""",
    "st_rolling_request": """uint32_t struct_size; st_dtype dtype; int32_t method; int32_t center; int32_t threads; int64_t rows, cols;
        int64_t row_stride; int64_t col_stride; int64_t window; int64_t min_count; int64_t count; int64_t value_row_stride;
        int64_t value_col_stride; int64_t value_stride;""",
    "st_nearest_request": """uint32_t struct_size; st_dtype dtype; int32_t metric; int32_t threads; int64_t queries, rows, cols; int64_t k;
        int64_t query_stride; int64_t query_col_stride; int64_t row_stride; int64_t col_stride; const int64_t *search;
        int64_t search_count; const int64_t *leave_out; int64_t leave_out_count;""",
    "st_rank_buffers": """uint32_t struct_size; const void *input; const int64_t *row_list; int64_t row_list_count; const int64_t *lengths;
        void *values; int64_t values_stride; void *indices; int64_t indices_stride; void *workspace; uint64_t workspace_size;""",
    "st_csr": """uint32_t struct_size; st_dtype dtype; st_dtype index_dtype; int64_t rows, cols; int64_t stored; const void *indptr;
        const void *indices; const void *data;""",
}
MEMBERS = """struct_size context last_message topk midk bottomk quantile rank_request_init rank group_rank sparse_rank sparse_product_topk
    quantile_request_init quantiles group_quantiles rolling_request_init rolling_quantiles nearest_request_init nearest""".split()

HEADERS = [*(ROOT / "include/spiraltorch").glob("*.h"), ROOT / "bindings/python/include/spiraltorch_python.h"]
CODE = re.sub(r"/\*.*?\*/", " ", "".join(path.read_text(encoding="utf-8") for path in HEADERS), flags=re.S)
BODIES = dict(re.findall(r"typedef struct (st_\w+) \{(.*?)\} \1;", CODE, re.S))


@pytest.mark.parametrize("name", STRUCTS)
def test_a_struct_keeps_its_fields(name):
    assert BODIES[name].split() == STRUCTS[name].split()


def test_every_struct_that_the_table_passes_is_pinned():
    assert set(re.findall(r"st_\w+", BODIES["st_python_api"])) & set(BODIES) == set(STRUCTS)


def test_the_table_grows_only_at_its_end():
    """interface.txt has the members' types."""
    without_parameters = re.sub(r"\(\*(\w+)\)\([^;]*\)", r"\1", BODIES["st_python_api"])
    assert re.findall(r"(\w+)[,;]", without_parameters)[: len(MEMBERS)] == MEMBERS
