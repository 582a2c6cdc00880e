# SPDX-License-Identifier: AGPL-3.0-or-later
"""Records PyTorch's tolerances: the defaults of torch.testing, and the overrides in its databases of operators and modules.

    python record_tolerances.py FOLDER

Writes tolerances.json. "defaults" has [rtol, atol] by dtype. "overrides" has rows of [label, device type or null, dtype, rtol, atol].
"""
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from calls import dtype_name
from torch.testing._comparison import _DTYPE_PRECISIONS
from torch.testing._internal.common_device_type import precisionOverride, toleranceOverride
from torch.testing._internal.common_methods_invocations import op_db
from torch.testing._internal.common_modules import module_db
from torch.testing._internal.opinfo.core import DecorateInfo

# The test classes that compare eager results. Overrides for compilers, decompositions and Apple's GPUs do not count. None means any class.
EAGER_TESTS = (None, "TestBinaryUfuncs", "TestCommon", "TestMathBits", "TestModule", "TestReductions", "TestUnaryUfuncs")


def overrides_of(info: Any) -> Iterator[tuple[str | None, str, float, float]]:
    """Yield the device type, dtype, rtol and atol of each unconditional override of an operator or module."""
    for given in info.decorators:
        scope = given if isinstance(given, DecorateInfo) else DecorateInfo(given)
        if scope.cls_name not in EAGER_TESTS or callable(scope.active_if) or not scope.active_if:
            continue
        devices = scope.device_type if isinstance(scope.device_type, (list, tuple)) else [scope.device_type]
        for decorator in scope.decorators:
            if not isinstance(decorator, (precisionOverride, toleranceOverride)):
                continue
            for dtype, value in decorator.d.items():
                rtol, atol = (value.rtol, value.atol) if isinstance(decorator, toleranceOverride) else (0, value)
                if scope.dtypes is None or dtype in scope.dtypes:
                    yield from ((device, dtype_name(dtype), rtol, atol) for device in devices)


def main(folder: Path) -> None:
    infos = [(op.name + (f":{op.variant_test_name}" if op.variant_test_name else ""), op) for op in op_db]
    infos += [(info.module_cls.__name__, info) for info in module_db]
    recorded = {"defaults": {dtype_name(dtype): pair for dtype, pair in _DTYPE_PRECISIONS.items()},
                "overrides": [[label, *row] for label, info in infos for row in overrides_of(info)]}
    (folder / "tolerances.json").write_text(json.dumps(recorded), encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
