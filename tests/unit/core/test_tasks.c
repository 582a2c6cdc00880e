/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_tasks.c - of several items that fail, the first is reported, whichever ends first. */
#define _GNU_SOURCE /* clock.h */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/tasks.h"
#include "deadline.h"

typedef struct race {
    int64_t late_item;
    atomic_int started;
} race;

/* Both items start before either fails. */
static st_status fail_in_turn(void *argument, int64_t item, int32_t worker) {
    enum { DELAY_NS = 20000000 };
    race *both = argument;
    (void)worker;
    atomic_fetch_add(&both->started, 1);
    ST_WAIT_UNTIL(atomic_load(&both->started) >= 2, continue);
    const int64_t end = st_clock_ns() + (item == both->late_item ? DELAY_NS : 0);
    while (st_clock_ns() < end) continue;
    return st_fail(item == 0 ? ST_E_NAN : ST_E_RANGE, "item %d", (int)item);
}

static void test_the_first_item_is_reported(void **state) {
    (void)state;
    st_host host;
    st_pool *pool;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_pool_create(&host, 2, &pool), ST_OK);
    for (int64_t late_item = 0; late_item < 2; late_item++) {
        assert_int_equal(st_run_tasks((st_workers){pool, 2}, 2, fail_in_turn, &(race){.late_item = late_item}), ST_E_NAN);
        assert_string_equal(st_last_message(), "item 0");
    }
    st_pool_destroy(pool);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_first_item_is_reported)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
