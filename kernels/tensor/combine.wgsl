// SPDX-License-Identifier: AGPL-3.0-or-later
// combine.wgsl - the operations of reductions and scatters. KIND is an ST_REDUCE_* constant of primitives.h.

const SUM = 0u;
const PROD = 1u;
const MAX = 2u;
const MIN = 3u;
const ARGMAX = 4u;
const ARGMIN = 5u;
const MEAN = 6u;
const ANY = 7u;
const ALL = 8u;
const SET = 10u;

fn identity() -> T {
    if (KIND == MAX || KIND == ARGMAX) {
        return lowest();
    }
    if (KIND == MIN || KIND == ARGMIN) {
        return highest();
    }
    return truth(KIND == PROD || KIND == ALL);
}

// Returns whether b should replace a: b is greater for MAX and ARGMAX, and otherwise smaller. NaN wins over any other value.
fn is_beaten(a: T, b: T) -> bool {
    return select(is_less(b, a), is_less(a, b), KIND == MAX || KIND == ARGMAX) || (is_nan(b) && !is_nan(a));
}

fn combine(a: T, b: T) -> T {
    if (KIND == SUM || KIND == MEAN) {
        return plus(a, b);
    }
    if (KIND == PROD) {
        return times(a, b);
    }
    if (KIND == ANY || KIND == ALL) {
        return select(truth(KIND == ANY), a, is_equal(b, truth(false)) == (KIND == ANY));
    }
    return select(a, b, KIND == SET || is_beaten(a, b));
}
