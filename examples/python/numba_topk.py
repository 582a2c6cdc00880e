#!/usr/bin/env python3
# SPDX-License-Identifier: AGPL-3.0-or-later
"""Calls the engine from a loop that Numba compiles: iterative hard thresholding, which recovers a sparse signal from few measurements.

usage: python3 examples/python/numba_topk.py    (needs Numba)
"""
import numba
import numpy as np

from spiraltorch import capi


@numba.njit(nogil=True)
def recover(sensing: np.ndarray, measured: np.ndarray, k: int, steps: int) -> np.ndarray:
    """Return a signal with k nonzero elements for which ``sensing @ signal`` is close to `measured`."""
    signal, support = np.zeros(sensing.shape[1]), np.empty(k, np.int64)
    for _ in range(steps):
        update = signal + 0.5 * (sensing.T @ (measured - sensing @ signal))
        magnitudes = np.abs(update)
        if capi.topk(capi.context, capi.F64, magnitudes.ctypes.data, 1, len(update), k, 0, support.ctypes.data) != 0:
            raise ValueError("k: must not exceed the length of the signal")
        signal[:] = 0
        signal[support] = np.copysign(magnitudes[support], update[support])  # Numba frees an array after its last use
    return signal


def main() -> None:
    """Recover 10 of 1,000 elements from 300 measurements, and print the error."""
    random = np.random.default_rng(0)
    truth = np.zeros(1000)
    truth[random.choice(1000, 10, replace=False)] = random.choice([-1.0, 1.0], 10)
    sensing = random.standard_normal((300, 1000)) / np.sqrt(300)
    print(f"largest error: {np.abs(recover(sensing, sensing @ truth, 10, 100) - truth).max():.1e}")


if __name__ == "__main__":
    main()
