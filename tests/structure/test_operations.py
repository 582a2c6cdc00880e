# SPDX-License-Identifier: AGPL-3.0-or-later
"""Every operation on a tape has a case in tests/unit/ml/gradient_cases.inc, whose gradients are compared with differences."""
import re

from project_paths import ROOT

# Functions that make no value, and those that test_shared_values.c, test_shared_tape.c, test_graph_nodes.c and test_primitives.c cover.
NO_OPERATIONS = {"st_value_hold", "st_value_release", "st_value_backward", "st_value_backward_from", "st_value_read", "st_value_gradient",
                 "st_value_number", "st_value_wants_gradient", "st_value_is_leaf", "st_value_want_gradient", "st_value_forget_gradient",
                 "st_value_set_gradient", "st_value_changed", "st_value_view", "st_value_lend", "st_value_share_gradient",
                 "st_value_share", "st_value_relocate", "st_value_node_reads", "st_value_node_operand",
                 "st_value_backward_recorded", "st_value_copy_gradient", "st_value_storage", "st_value_write", "st_value_rebase",
                 "st_value_callback", "st_value_callback_output", "st_value_add_hook", "st_value_visit_callbacks",
                 "st_value_map_into", "st_value_put_into", "st_value_nonzero", "st_value_searchsorted",
                 "st_value_differentiate_since", "st_value_add_gradient", "st_value_device", "st_value_data", "st_value_set_data",
                 "st_value_assign_gradient", "st_value_fingerprint", "st_value_upload", "st_value_cache_tokens",
                 "st_value_quantile_indices", "st_value_quantile_between", "st_value_node", "st_value_node_input", "st_value_redirect"}


def operations():
    headers = "".join(path.read_text(encoding="utf-8") for path in sorted((ROOT / "include/spiraltorch").glob("*.h")))
    return set(re.findall(r"\b(st_value_\w+)\(", re.sub(r"/\*.*?\*/", "", headers, flags=re.S))) - NO_OPERATIONS


def without_case(names, text):
    return sorted(name for name in names if not re.search(rf"\b{name}\(", text))


def test_each_has_a_case():
    text = "".join((ROOT / "tests/unit/ml" / name).read_text(encoding="utf-8") for name in ("gradient_cases.inc", "test_gradients.c"))
    assert len(operations()) >= 35
    assert without_case(operations(), text) == []
    assert without_case({"st_value_forgotten"}, text) == ["st_value_forgotten"]
