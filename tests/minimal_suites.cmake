# SPDX-License-Identifier: AGPL-3.0-or-later
# minimal_suites.cmake - the tests of a build that leaves out components or the portable kernels, such as the preset minimal.
st_add_rank_check(minimal 2000)
st_add_test(minimal/chooser_check COMMAND chooser_check --configs 2000)
st_add_pytest(minimal/rank_hash ARGS tests/property PYTHON bare)
st_add_pytest_files(minimal tests/cli/test_*.py ONLY "^test_(compact|kdsl|middle|quantile|text_groups)$" PYTHON bare COST 5)
st_add_pytest(minimal/test_rank_arrays ARGS tests/cli/test_rank_arrays.py PYTHON bare COST 20)
if(NOT components AND NOT ST_JANSSON AND ST_ISAS STREQUAL "native")
    st_add_pytest(minimal/left_out ARGS tests/package/test_minimal.py PYTHON bare)
endif()
