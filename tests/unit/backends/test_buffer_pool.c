/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_buffer_pool.c - merging pools, for a device that only counts its buffers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/memory.h"
#include "gpu/device/buffer_pool.h"

static int made, freed;

static st_status make(void *device, int32_t use, uint64_t bytes, void **handle) {
    (void)use;
    (void)bytes;
    *handle = device;
    made++;
    return ST_OK;
}

static void release(void *device, int32_t use, void *handle) {
    (void)device;
    (void)use;
    (void)handle;
    freed++;
}

/* Takes so many buffers of 1 KiB and of 1 MiB at once, and returns them. */
static void use_buffers(st_gpu_pool *pool, int small, int large) {
    st_gpu_buffer *taken[8];
    for (int i = 0; i < small + large; i++)
        assert_int_equal(st_gpu_pool_take(pool, ST_GPU_USE_STORAGE, i < small ? 1 << 10 : 1 << 20, UINT32_MAX, &taken[i]), ST_OK);
    for (int i = 0; i < small + large; i++) st_gpu_pool_give(pool, taken[i]);
}

static void a_merged_pool_has_the_larger_count_of_each_size(void **state) {
    static const st_gpu_maker maker = {make, release, NULL};
    st_gpu_pool pool, other;
    st_host host;
    (void)state;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    st_gpu_pool_open(&host, &maker, &pool, &pool);
    st_gpu_pool_open(&host, &maker, &other, &other);
    use_buffers(&pool, 1, 2);
    use_buffers(&other, 3, 1);
    st_gpu_pool_merge(&pool, &other);
    assert_int_equal(freed, 2);
    st_gpu_pool_close(&other);
    assert_int_equal(freed, 2);
    use_buffers(&pool, 3, 2);
    assert_int_equal(made, 7);
    st_gpu_pool_close(&pool);
    assert_int_equal(freed, 7);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_merged_pool_has_the_larger_count_of_each_size)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
