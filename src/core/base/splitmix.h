/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* splitmix.h - SplitMix64 (Steele, Lea and Flood, Fast Splittable Pseudorandom Number Generators, 2014). Seeded results depend on it. */
#ifndef ST_BASE_SPLITMIX_H
#define ST_BASE_SPLITMIX_H

#include <stdint.h>

#define ST_SPLITMIX_GAMMA UINT64_C(0x9e3779b97f4a7c15)

/* Advances the state, and returns the next output. */
static inline uint64_t st_random_bits(uint64_t *state) {
    uint64_t bits = *state += ST_SPLITMIX_GAMMA;
    bits = (bits ^ bits >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ bits >> 27) * UINT64_C(0x94d049bb133111eb);
    return bits ^ bits >> 31;
}

/* Returns output `index`, from 0, of the sequence that starts at `seed`. Threads can therefore draw in any order. */
static inline uint64_t st_random_bits_at(uint64_t seed, uint64_t index) {
    uint64_t state = seed + ST_SPLITMIX_GAMMA * index;
    return st_random_bits(&state);
}

/* Returns an integer from 0 to count - 1, where count is from 1 to 2^32. */
static inline int64_t st_draw_below(uint64_t *state, int64_t count) {
    return (int64_t)((st_random_bits(state) >> 32) * (uint64_t)count >> 32);
}

#endif
