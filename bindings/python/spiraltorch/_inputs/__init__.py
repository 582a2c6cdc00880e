# SPDX-License-Identifier: AGPL-3.0-or-later
"""The input adapter: turns any container into values, nulls, a mask, labels and a way to wrap results.

The extension's reader (src/arrays/reader.h) converts the common cases. adapter.py is the entry for Python, and entry.py the one for C. To
add a container, write a module with `read` and optionally `view_of`, and name it in kinds.py.
"""
