# SPDX-License-Identifier: AGPL-3.0-or-later
"""Combines noisy exposures of a star field, and rejects cosmic rays by sigma clipping.

For each pixel, a value is rejected if it is more than three standard deviations from the median of the frames. The standard deviation is
estimated from the median absolute deviation (MAD), which the outliers cannot inflate. Rejected values become NaN, which the next round
omits. This is astropy.stats.sigma_clip(stack, axis=0, stdfunc="mad_std", maxiters=3), except that a rejected value never returns.
"""
import numpy as np

import spiraltorch as st

MAD_TO_SIGMA = 1.482602218505602  # for normally distributed noise
BLOCK = 1 << 17  # elements that stay in the cache through all rounds


def sigma_clip(stack: np.ndarray, sigma: float = 3.0, rounds: int = 3) -> np.ndarray:
    """Return a copy of the float array (frames, height, width), with NaN in place of the outliers."""
    pixels = stack.reshape(len(stack), -1)
    clipped, step = np.empty(pixels.shape, pixels.dtype), BLOCK // len(stack) + 1
    for start in range(0, pixels.shape[1], step):
        block = pixels[:, start:start + step].copy()
        for _ in range(rounds):
            deviation = block - st.median(block, 0, method="linear", nan="omit")
            np.abs(deviation, out=deviation)
            limit = sigma * MAD_TO_SIGMA * st.median(deviation, 0, method="linear", nan="omit")
            block[deviation > limit] = np.nan
        clipped[:, start:start + step] = block
    return clipped.reshape(stack.shape)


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
    images = {"mean": np.nanmean(stack, 0), "median": st.median(stack, 0, method="linear", nan="omit"),
              "clipped mean": np.nanmean(sigma_clip(stack), 0)}
    for name, image in images.items():
        print(f"{name:12}  RMS error {np.sqrt(np.mean((image - sky) ** 2)):5.2f}")


if __name__ == "__main__":
    main()
