# SPDX-License-Identifier: AGPL-3.0-or-later
"""A subclass of Tensor that stored files refer to by this module's name."""
import spiraltorch as st


class Measured(st.Tensor):
    """A tensor with the attribute `unit`."""


class Calibrated(st.Tensor):
    """A tensor with the attributes `unit` and `offset`, whose state is a list that only its own methods understand."""

    def __getstate__(self):
        return [self.unit, self.offset]

    def __setstate__(self, state):
        self.unit, self.offset = state
