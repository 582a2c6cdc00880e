/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_mesh_restarts.c - seeded simulations in which any agents restart at any moment, while at least one has the trained model.
 *
 * Training changes only the last weight. The others are markers: TRAINED in the model that the mesh has learned, and 0 in a new one.
 * Averaging equal values is exact, so any share of a new model shows in them. ST_TEST_MESH_SEEDS sets the number of simulations.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "mesh/agent.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { MAX_AGENTS = 8, MARKERS = 11, FROZEN = 3, TRAINED = 8, MESSAGE_BYTES = 416, INBOX = 96, MAX_ROUNDS = 20000 };
enum { LINE, RING, STAR, COMPLETE, TREE, TOPOLOGIES };

#define CHECK(call) assert_int_equal(call, ST_OK)
#define EXPECT(condition, id)                                                                                                              \
    do {                                                                                                                                   \
        if (!(condition)) fail_msg("seed %d, round %d, agent %d: expected " #condition, net.seed, net.round, (int)(id));                   \
    } while (0)

typedef struct packet {
    int due;
    int64_t size;
    char bytes[MESSAGE_BYTES];
} packet;

typedef struct worker {
    st_agent *agent;
    float frozen[FROZEN], weights[MARKERS + 1];
    int shares_frozen, joins, trains;
    int has_restarted, has_model; /* has_model: it had the trained model at the end of one of its steps */
    int wakes;                    /* the round in which its long step ends */
    double clock_offset;
    size_t waiting;
    packet inbox[INBOX]; /* outlives a restart, like messages in flight */
} worker;

static struct {
    st_random random;
    int seed, round, count, piece, always_averages;
    uint32_t loss, max_delay; /* percent; rounds */
    double part;
    int dials[MAX_AGENTS][MAX_AGENTS];
    worker workers[MAX_AGENTS];
} net;

static int below(int limit) { return (int)st_random_below(&net.random, (uint64_t)limit); }

/* ---- the network ---- */

static void reset(int seed, int count) {
    for (int i = 0; i < MAX_AGENTS; i++) st_agent_destroy(net.workers[i].agent);
    memset(&net, 0, sizeof net);
    st_random_seed(&net.random, (uint64_t)seed);
    net.seed = seed, net.count = count, net.piece = 4, net.part = 1;
}

/* Either side of a link may dial, or both. */
static void add_link(int a, int b) {
    const int direction = below(5);
    net.dials[a][b] |= direction <= 2;
    net.dials[b][a] |= direction >= 2;
}

static void add_links(int topology) {
    for (int i = 1; i < net.count; i++) {
        if (topology == LINE || topology == RING) add_link(i, i - 1);
        if (topology == STAR) add_link(i, 0);
        if (topology == TREE) add_link(i, below(i));
        for (int j = 0; j < i && topology == COMPLETE; j++) add_link(i, j);
    }
    if (topology == RING) add_link(0, net.count - 1);
}

static void start(int id, float marker) {
    worker *self = &net.workers[id];
    const st_shared_array arrays[] = {{"frozen", FROZEN, 0, ST_F32, ST_SHARED_FROZEN},
                                      {"weights", MARKERS + 1, 0, ST_F32, ST_SHARED_PARAMETER}};
    const st_sharing_options sharing = {.struct_size = sizeof sharing,
                                        .piece = net.piece,
                                        .rejoins = !self->joins && !net.always_averages,
                                        .never_waits = 1,
                                        .always_averages = net.always_averages};
    st_agent_options options;
    st_agent_options_init(&options, (uint64_t)id);
    options.joins = self->joins;
    options.part = net.part;
    for (int i = 0; i <= MARKERS; i++) self->weights[i] = marker;
    self->has_restarted = self->agent != NULL;
    self->has_model = self->shares_frozen = 0;
    self->clock_offset = 1000.0 * below(1000);
    st_agent_destroy(self->agent);
    CHECK(st_agent_create_shared(NULL, 2, arrays, (void *[]){NULL, self->weights}, &options, &sharing, &self->agent));
    self->agent->life = st_random_next(&net.random) | 1;
    for (int other = 0; other < net.count; other++)
        if (net.dials[id][other]) CHECK(st_agent_connect(self->agent, (uint64_t)other));
}

static st_agent_info info_of(int id) {
    st_agent_info info = {.struct_size = sizeof info};
    CHECK(st_agent_get_info(net.workers[id].agent, &info));
    return info;
}

static void post(uint64_t to, packet *sent) {
    worker *recipient = &net.workers[to];
    for (int copies = 1 + (net.max_delay > 0 && below(10) == 0); copies > 0; copies--) {
        sent->due = net.round + below((int)net.max_delay + 1);
        if (recipient->waiting < INBOX && !st_random_chance(&net.random, net.loss, 100)) recipient->inbox[recipient->waiting++] = *sent;
    }
}

static void receive(worker *self) {
    size_t kept = 0;
    for (size_t i = 0; i < self->waiting; i++) {
        if (self->inbox[i].due > net.round)
            self->inbox[kept++] = self->inbox[i];
        else
            CHECK(st_agent_read(self->agent, self->inbox[i].bytes, self->inbox[i].size));
    }
    self->waiting = kept;
}

static void transmit(worker *self) {
    st_neighbour_info link = {.struct_size = sizeof link};
    for (int32_t i = 0, count = info_of((int)self->agent->options.id).neighbours; i < count; i++) {
        CHECK(st_agent_get_neighbour(self->agent, i, &link));
        if (link.awaits && below(3) != 0) continue;
        do {
            packet sent;
            CHECK(st_agent_write(self->agent, link.id, sent.bytes, MESSAGE_BYTES, &sent.size));
            if (sent.size == 0) break;
            post(link.id, &sent);
            CHECK(st_agent_get_neighbour(self->agent, i, &link));
        } while (!link.awaits);
    }
}

static void step(int id) {
    worker *self = &net.workers[id];
    self->shares_frozen |= st_agent_wants(self->agent, 0);
    void *data[] = {self->shares_frozen ? self->frozen : NULL, self->weights};
    if (self->trains) self->weights[MARKERS] += 1;
    CHECK(st_agent_begin_step(self->agent, data, self->trains, self->clock_offset + 0.01 * net.round));
    receive(self);
    transmit(self);
    CHECK(st_agent_end_step(self->agent, data));
}

/* ---- what must hold ---- */

static int has_markers(int id, float expected) {
    for (int i = 0; i < MARKERS; i++)
        if (net.workers[id].weights[i] != expected) return 0;
    return 1;
}

static void check_worker(int id) {
    worker *self = &net.workers[id];
    const st_agent_info info = info_of(id);
    const int is_trained = has_markers(id, TRAINED);
    EXPECT(is_trained || !self->has_model, id);
    EXPECT(self->has_restarted || !(info.has_rejoined || (info.is_joining && self->has_model)), id);
    EXPECT(info.refused == 0, id);
    /* An adoption that was interrupted twice can leave all markers in place, so the lineage must be that of the trained model too. */
    for (int i = 0; i < net.count && is_trained && !info.is_joining; i++)
        self->has_model |= net.workers[i].has_model && net.workers[i].agent->lineage.id == self->agent->lineage.id;
}

static void run_round(void) {
    net.round++;
    for (int i = 0, first = below(net.count); i < net.count; i++) {
        const int id = (first + i) % net.count;
        if (net.workers[id].wakes > net.round) continue;
        step(id);
        check_worker(id);
    }
}

static void run(int rounds) {
    for (int i = 0; i < rounds; i++) run_round();
}

static void run_until_settled(void) {
    for (int i = 0; i < net.count; i++) net.workers[i].trains = 0;
    for (int i = 0; i < net.count; i++) CHECK(st_agent_settle(net.workers[i].agent, 1e-3));
    for (int i = 0; i < net.count; i++)
        while (!info_of(i).is_settled) {
            EXPECT(net.round < MAX_ROUNDS, i);
            run_round();
        }
}

/* Runs until each link has completed this many exchanges. */
static void run_exchanges(int64_t exchanges) {
    for (int a = 0; a < net.count; a++)
        for (int b = 0; b < net.count; b++) {
            const st_link *link;
            while ((net.dials[a][b] || net.dials[b][a]) &&
                   ((link = st_link_find(net.workers[a].agent, (uint64_t)b)) == NULL || (int64_t)link->exchanges < exchanges)) {
                EXPECT(net.round < MAX_ROUNDS, a);
                run_round();
            }
        }
}

static void train_mesh(void) {
    for (int i = 0; i < net.count; i++) {
        net.workers[i].trains = i == 0 || below(2);
        start(i, TRAINED);
    }
    run_exchanges(2 * net.count + 4);
    for (int i = 0; i < net.count; i++) net.workers[i].has_model = 1;
}

static void expect_recovery(void) {
    for (int i = 0; i < net.count; i++)
        while (!net.workers[i].has_model) {
            EXPECT(net.round < MAX_ROUNDS, i);
            run_round();
        }
    run(4 * (int)net.max_delay);
    run_exchanges(3);
    for (int i = 0; i < net.count; i++) EXPECT(info_of(i).has_rejoined == (net.workers[i].has_restarted && !net.workers[i].joins), i);
}

/* ---- tests ---- */

static int seeds(void) {
    const char *given = getenv("ST_TEST_MESH_SEEDS");
    return given != NULL ? (int)strtol(given, NULL, 10) : 400;
}

static void random_network(int seed) {
    reset(seed, 2 + seed / TOPOLOGIES % (MAX_AGENTS - 1));
    add_links(seed % TOPOLOGIES);
    net.piece = 2 + below(14);
    net.part = below(10) == 0 ? 0.3 : 1;
    net.loss = below(2) ? (uint32_t)below(30) : 0;
    net.max_delay = below(2) ? (uint32_t)below(12) : 0;
}

static int random_survivor(void) {
    int id = below(net.count);
    while (!net.workers[id].has_model) id = (id + 1) % net.count;
    return id;
}

static void restart_some(int survivor) {
    const int percent = 20 + below(100);
    for (int i = 0; i < net.count; i++) {
        worker *self = &net.workers[i];
        if (i == survivor || below(100) >= percent) continue;
        self->joins = below(8) == 0;
        self->trains = below(3) != 0;
        self->wakes = net.round + (below(3) == 0 ? below(60) : 0);
        start(i, 0);
    }
}

static void drop_random_link(void) {
    const int a = below(net.count), b = below(net.count);
    if (st_link_find(net.workers[a].agent, (uint64_t)b) == NULL) return;
    CHECK(st_agent_drop(net.workers[a].agent, (uint64_t)b, 0));
    if (net.dials[a][b]) CHECK(st_agent_connect(net.workers[a].agent, (uint64_t)b));
}

static void test_any_subset_may_restart_at_any_moment(void **state) {
    (void)state;
    for (int seed = 0; seed < seeds(); seed++) {
        random_network(seed);
        train_mesh();
        for (int waves = 1 + below(8); waves > 0; waves--) {
            const int survivor = random_survivor();
            if (below(3) == 0) net.workers[survivor].wakes = net.round + below(200);
            restart_some(survivor);
            for (int rounds = below(2 << below(7)); rounds > 0; rounds--) {
                if (below(20) == 0) drop_random_link();
                if (below(100) == 0) net.workers[below(net.count)].shares_frozen = 1;
                run_round();
            }
        }
        expect_recovery();
    }
}

/* Without a second restart, nobody offers a new model, so a report of adoption means the trained one from its first moment. */
static void test_each_report_of_adoption_is_true(void **state) {
    (void)state;
    for (int seed = 0; seed < seeds() / 2; seed++) {
        random_network(seed);
        train_mesh();
        const int survivor = below(net.count);
        net.workers[survivor].wakes = net.round + below(100);
        for (int i = 0; i < net.count; i++)
            if (i != survivor && below(4) != 0) start(i, 0);
        for (int rounds = 0; rounds < 200; rounds++) {
            run_round();
            for (int i = 0; i < net.count; i++) EXPECT(!info_of(i).has_rejoined || has_markers(i, TRAINED), i);
        }
        expect_recovery();
        run_until_settled();
    }
}

static void test_a_cold_start_may_average_all_models(void **state) {
    (void)state;
    for (int seed = 0; seed < seeds() / 4; seed++) {
        float sum = 0;
        random_network(seed);
        net.always_averages = 1;
        for (int i = 0; i < net.count; i++) {
            const float marker = (float)below(TRAINED);
            sum += marker;
            net.workers[i].trains = below(2);
            net.workers[i].wakes = below(100);
            start(i, marker);
        }
        run(100);
        run_until_settled();
        for (int i = 0; i < net.count; i++) EXPECT(fabsf(net.workers[i].weights[0] - sum / (float)net.count) < 0.01F, i);
    }
}

/* Agent 1 adopts the model that it has trained with agent 2 since their restart. That model has had more updates than the survivor's. */
static void test_the_older_of_two_offered_models_wins(void **state) {
    (void)state;
    for (int seed = 0; seed < 20; seed++) {
        reset(seed, 3);
        add_links(LINE);
        train_mesh();
        const int pause = 10 * net.round;
        net.workers[0].wakes = net.round + pause;
        for (int i = 1; i < 3; i++) {
            net.workers[i].trains = 1;
            start(i, 0);
        }
        run(pause / 2);
        start(1, 0);
        run(pause / 2 - 1);
        EXPECT(info_of(1).has_rejoined && has_markers(1, 0), 1);
        expect_recovery();
    }
}

static void test_a_silent_source_is_replaced(void **state) {
    (void)state;
    for (int seed = 0; seed < 40; seed++) {
        reset(seed, 3);
        add_links(LINE);
        train_mesh();
        net.loss = 30;
        start(1, 0);
        const st_agent *adopter = net.workers[1].agent;
        for (int has_stopped = 0; !net.workers[1].has_model; run_round()) {
            EXPECT(net.round < MAX_ROUNDS, 1);
            for (size_t i = 0; i < adopter->link_count; i++)
                if (adopter->links[i].round.copied > 0 && !has_stopped++) net.workers[adopter->links[i].id].wakes = MAX_ROUNDS;
        }
    }
}

static void test_an_array_may_be_unfrozen_during_adoption(void **state) {
    (void)state;
    for (int seed = 0; seed < 400; seed++) {
        reset(seed, 2);
        add_links(LINE);
        train_mesh();
        net.loss = 40;
        start(1, 0);
        run(below(30));
        net.workers[below(2)].shares_frozen = 1;
        expect_recovery();
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_subset_may_restart_at_any_moment), cmocka_unit_test(test_each_report_of_adoption_is_true),
        cmocka_unit_test(test_a_cold_start_may_average_all_models),  cmocka_unit_test(test_the_older_of_two_offered_models_wins),
        cmocka_unit_test(test_a_silent_source_is_replaced),          cmocka_unit_test(test_an_array_may_be_unfrozen_during_adoption),
    };
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);
    reset(0, 0);
    return failures;
}
