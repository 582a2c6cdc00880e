/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fuzz_sketch.c - any bytes as a sketch, with their checksum made right so that what stands behind it is reached; and as elements. */
#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/hash64.h"
#include "require.h"
#include "spiraltorch/sketch.h"

enum { MOST = 1 << 12, POINTS = 5, MOST_ELEMENTS = 32 };

static uint8_t again[2 * MOST];

/* Quantiles ascend, and the sketch can be written and read. */
static void ask(const st_sketch *sketch, int32_t method) {
    static const double q[POINTS] = {0, 0.001, 0.5, 0.999, 1};
    double values[POINTS];
    st_sketch_info info = {.struct_size = sizeof info};
    st_sketch *read = NULL;
    int64_t size;
    require(st_sketch_get_info(sketch, &info) == ST_OK && info.nans >= 0 && info.count >= info.nans);
    require(st_sketch_quantiles(sketch, method, ST_QUANTILE_NAN_OMITTED, q, POINTS, values) == (info.count > 0 ? ST_OK : ST_E_ARGUMENT));
    for (int i = 1; i < POINTS && info.count > 0; i++) require(!isgreater(values[i - 1], values[i]));
    require(st_sketch_to_bytes(sketch, again, sizeof again, &size) == ST_OK && st_sketch_from_bytes(NULL, again, size, &read) == ST_OK);
    st_sketch_close(read);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static uint64_t words[MOST / 8];
    st_sketch *sketch;
    int64_t written;
    if (size < 8 || size > MOST) return 0;
    const uint64_t check = st_hash64_of(data, size - 8, 0);
    memcpy(words, data, size);
    memcpy((char *)words + size - 8, &check, 8);
    st_status status = st_sketch_from_bytes(NULL, words, (int64_t)size, &sketch);
    require(status == ST_OK || (status == ST_E_FORMAT && sketch == NULL));
    if (status != ST_OK) return 0;
    require(st_sketch_to_bytes(sketch, again, sizeof again, &written) == ST_OK && written == (int64_t)size);
    require(memcmp(again, words, size) == 0);
    ask(sketch, data[size - 1] % 13);
    status = st_sketch_add(sketch, 1 + data[size - 2] % 12, words, size / 8 < MOST_ELEMENTS ? (int64_t)size / 8 : MOST_ELEMENTS, 1);
    if (status == ST_OK) status = st_sketch_merge(sketch, sketch);
    require(status == ST_OK || status == ST_E_RANGE);
    ask(sketch, data[size - 3] % 13);
    st_sketch_close(sketch);
    return 0;
}
