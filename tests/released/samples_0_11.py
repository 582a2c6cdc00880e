# SPDX-License-Identifier: AGPL-3.0-or-later
"""Samples of the classes that version 0.11.0 added, in the format of samples.py. Only record.py reads them."""
WARNINGS = ("ArgumentWarning", "mesh.RejectedKeyWarning", "mesh.UnevenFinishWarning", "utils.checkpoint.CheckpointWarning")
SAMPLES = {name: (f"st.{name}('text')", "str(it)") for name in WARNINGS}
