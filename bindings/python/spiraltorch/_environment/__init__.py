# SPDX-License-Identifier: AGPL-3.0-or-later
"""``python -m spiraltorch --install-as-torch`` and its inverse. Nothing else imports this package."""
