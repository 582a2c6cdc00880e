# SPDX-License-Identifier: AGPL-3.0-or-later
"""A subclass of Tensor that stored files refer to by this module's name."""
import spiraltorch as st


class Measured(st.Tensor):
    """A tensor with the attribute `unit`."""
