# SPDX-License-Identifier: AGPL-3.0-or-later
"""Combines noisy exposures of a star field, and rejects cosmic rays by sigma clipping.

For each pixel, a value is rejected if it is more than three standard deviations from the median of the frames. The standard deviation is
estimated from the median absolute deviation (MAD), which the outliers cannot inflate.
"""
import numpy as np

import spiraltorch as st


def sigma_clip(stack: np.ndarray) -> np.ndarray:
    """Return a copy of the float array (frames, height, width), with NaN in place of the outliers."""
    return np.where(st.sigma_clip(stack, 3, dim=0, stdfunc="mad_std", maxiters=3).mask, np.nan, stack)


def simulate(frames: int = 25, size: int = 256) -> tuple[np.ndarray, np.ndarray]:
    """Return the true sky, and exposures with read noise, cosmic rays in 1% of the pixels, and missing values in another 1%."""
    random = np.random.default_rng(0)
    y, x = np.indices((size, size))
    sky = np.full((size, size), 100.0)
    for star_x, star_y in random.uniform(0, size, (20, 2)):
        sky += 500 * np.exp(-((x - star_x) ** 2 + (y - star_y) ** 2) / 8)
    stack = (sky + random.normal(0, 10, (frames, size, size))).astype("f4")
    stack[random.random(stack.shape) < 0.01] += 2000
    stack[random.random(stack.shape) < 0.01] = np.nan
    return sky, stack


def main() -> None:
    sky, stack = simulate()
    images = {"mean": np.nanmean(stack, 0), "median": st.median(stack, 0, nan="omit"),
              "clipped mean": np.nanmean(sigma_clip(stack), 0)}
    for name, image in images.items():
        print(f"{name:12}  RMS error {np.sqrt(np.mean((image - sky) ** 2)):5.2f}")


if __name__ == "__main__":
    main()
