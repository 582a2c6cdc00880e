# SPDX-License-Identifier: AGPL-3.0-or-later
"""``python -m spiraltorch --install-as-torch``, its inverse, and ``--write-torch-wheel``. Nothing else imports this package."""
