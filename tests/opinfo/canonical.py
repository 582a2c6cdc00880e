# SPDX-License-Identifier: AGPL-3.0-or-later
"""Canonical forms of results that are not unique. Both libraries apply them before the comparison and before the backward pass."""


def magnitudes(results):
    """Eigenvectors, and the factors of a QR decomposition, are unique up to the sign of each vector."""
    return [each.abs() for each in results]


def eigh(results):
    return [results[0], results[1].abs()]


def svd(results):
    """The vectors beyond the singular values span a null space, and any basis of it is right."""
    u, s, vh = results
    return [u[..., :s.shape[-1]].abs(), s, vh[..., :s.shape[-1], :].abs()]


def svd_with_v(results):
    u, s, v = results
    return svd([u, s, v.transpose(-1, -2)])


FORMS = {"linalg.eig": eigh, "linalg.eigh": eigh, "linalg.qr": magnitudes, "linalg.svd": svd, "qr": magnitudes, "svd": svd_with_v}


def canonical_form(name):
    return FORMS.get(name, list)
