/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mesh_exchange.c - an agent with a million values gossips with three neighbors. Times the writing and reading of requests and responses
 * on both sides, interleaved with a memcpy for each write and each read. Prints the best times as Markdown. -DST_BUILD_BENCH_PEERS=ON
 * builds it.
 */
#include <spiraltorch/spiraltorch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { COUNT = 1000000, AGENTS = 4, ROUNDS = 40 };

static double now(void) {
    struct timespec time;
    timespec_get(&time, TIME_UTC);
    return (double)time.tv_sec * 1e3 + (double)time.tv_nsec / 1e6;
}

static void check(st_status status) {
    if (status != ST_OK) exit((fprintf(stderr, "mesh_exchange: %s\n", st_last_message()), 1));
}

static void carry(st_agent *from, st_agent *to, uint64_t id, char *message) {
    int64_t size;
    check(st_agent_write(from, id, message, st_agent_message_size(from), &size));
    check(st_agent_read(to, message, size));
}

int main(void) {
    st_agent *agents[AGENTS];
    st_tensor *start;
    check(st_tensor_create_shaped(NULL, ST_F32, 1, (int64_t[]){COUNT}, NULL, &start));
    for (uint64_t i = 0; i < AGENTS; i++) {
        st_agent_options options;
        st_agent_options_init(&options, i);
        for (uint64_t j = 0; j < COUNT; j++) st_tensor_data(start)[j] = (float)((j + 1) * (i + 7919) % 1009);
        check(st_agent_create(NULL, start, &options, &agents[i]));
        if (i > 0) check(st_agent_connect(agents[0], i));
    }
    const size_t size = (size_t)st_agent_message_size(agents[0]);
    char *message = calloc(1 + AGENTS, size); /* and the numbers of each agent, for the copies */
    double least[2] = {1e9, 1e9};
    if (message == NULL) return 1;
    for (int round = 0; round < ROUNDS; round++) {
        const double first = now();
        for (uint64_t i = 1; i < AGENTS; i++) carry(agents[0], agents[i], i, message), carry(agents[i], agents[0], 0, message);
        const double second = now();
        for (size_t i = 1; i < AGENTS; i++) {
            char *volatile own = message + size, *volatile other = own + i * size;
            memcpy(message, own, size), memcpy(other, message, size), memcpy(message, other, size), memcpy(own, message, size);
        }
        const double times[2] = {second - first, now() - second};
        for (int i = 0; i < 2 && round > 2; i++) least[i] = times[i] < least[i] ? times[i] : least[i];
    }
    puts("| Messages | Mesh (ms) | `memcpy` (ms) | Time / copy's |\n|---|--:|--:|--:|");
    printf("| 3 requests and 3 responses of %.1f MB | %.1f | %.1f | %.2f |\n", (double)size / 1e6, least[0], least[1], least[0] / least[1]);
    for (int i = 0; i < AGENTS; i++) st_agent_destroy(agents[i]);
    st_tensor_destroy(start);
    free(message);
    return 0;
}
