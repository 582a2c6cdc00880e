# SPDX-License-Identifier: AGPL-3.0-or-later
"""`accelerate`: routes selection functions of NumPy and PyTorch to the engine."""
