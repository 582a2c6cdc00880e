/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_consensus_scores.c - rules against the measured table: who is there, what each scores, and who wins. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "decision.h"
#include "device/choice_fields.h"
#include "engine/context_state.h"
#include "plan/consensus.h"

/* What differs from this device in an entry; NULL: nothing, "": not said. */
struct stranger {
    const char *device, *driver, *isa, *kernel_hash;
};

static void need_tables(void) {
    if (strstr(st_features(), "jansson: no") == NULL) return;
    print_message("skipped: this build has no jansson, and reads no tables\n");
    skip();
}

static const char *or_own(const char *given, const char *own) { return given != NULL ? given : own; }

/* An entry for 1 to 100000 columns and k up to 100, with the fields of `choice`, as measured by a stranger, or here. */
static void write_entry(char *text, size_t size, const struct stranger *stranger, const char *choice) {
    st_test_warnings warnings;
    st_context *context = st_context_with_warnings(&warnings);
    const st_device_identity own = context->tables.views[0].identity;
    st_context_destroy(context);
    const size_t used = strlen(text);
    snprintf(text + used, size - used,
             "{\"rows\":8,\"cols_min\":1,\"cols_max\":100000,\"k_max\":100,\"sg\":%d,%s,\"backend\":\"cpu\",\"device\":\"%s\","
             "\"driver\":\"%s\",\"isa\":\"%s\",\"kernel_hash\":\"%s\"}",
             own.caps.subgroup, choice, or_own(stranger->device, own.device), or_own(stranger->driver, own.driver),
             or_own(stranger->isa, own.isa), or_own(stranger->kernel_hash, own.kernel_hash));
}

static void install(const struct stranger *stranger, const char *choice, int32_t trust) {
    char text[2048] = "[";
    write_entry(text, sizeof text, stranger, choice);
    strcat(text, "]");
    st_install_table_text(text, trust);
}

static const struct stranger here = {NULL, NULL, NULL, NULL};

/* The score of a Choice that nobody measured: ln(fallback / predicted) + bonus, with the times of plans that are told what to do. */
static double score_by_hand(st_context *context, const st_rank_request *request, const st_choice *fallback, const st_choice *choice,
                            double bonus) {
    st_plan slow, quick;
    assert_int_equal(st_plan_with_choice(context, request, "cpu", fallback, &slow), ST_OK);
    assert_int_equal(st_plan_with_choice(context, request, "cpu", choice, &quick), ST_OK);
    return log(slow.predicted_ns / quick.predicted_ns) + bonus;
}

static void assert_near(double a, double b) {
    if (!(fabs(a - b) <= 1e-12 * (1 + fabs(b)))) fail_msg("%.17g is not %.17g", a, b);
}

/* Nobody speaks: the fallback, whatever of rules and tables does not apply. */
static void test_nobody_speaks(void **state) {
    (void)state;
    st_test_warnings warnings;
    static const struct {
        const char *name, *value, *program;
    } cases[] = {{"SPIRAL_HEUR_SOFT", NULL, NULL},
                 {"SPIRAL_HEUR_SOFT", NULL, "soft(kl, 7, 5, c < 100); penalty_if(cuda, 3)"},
                 {"SPIRAL_HEUR_SOFT", NULL, "penalty_if(mk == 9, 3); soft(kl, 7, -1, 1)"},
                 {"SPIRAL_HEUR_SOFT", "0", "soft(kl, 7, 5, 1)"},
                 {"SPIRAL_HEUR_MODE", "prob", "# nothing"}};
    st_choice fallback = {0};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_plan plan;
        st_set_variable(cases[i].name, cases[i].value);
        st_set_variable("SPIRAL_HEUR_K", cases[i].program);
        st_context *context = st_context_with_warnings(&warnings);
        const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
        const st_decision decision = st_decide_for(context, &request, NULL, &plan);
        assert_int_equal(plan.source, ST_SOURCE_FALLBACK);
        assert_int_equal(decision.proposal_count, 1);
        if (i == 0) fallback = plan.choice;
        assert_memory_equal(&plan.choice, &fallback, sizeof fallback);
        st_context_destroy(context);
        st_set_variable(cases[i].name, NULL);
    }
}

/* With soft rules off, hard statements are heard as ever. */
static void test_soft_rules_off(void **state) {
    (void)state;
    st_test_warnings warnings;
    st_plan plan;
    st_set_variable("SPIRAL_HEUR_SOFT", "0");
    st_set_variable("SPIRAL_HEUR_K", "kl: 3; soft(ctile, 256, 5, 1)");
    st_context *context = st_context_with_warnings(&warnings);
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    const st_decision decision = st_decide_for(context, &request, NULL, &plan);
    assert_int_equal(plan.source, ST_SOURCE_DSL);
    assert_int_equal(plan.choice.kl, 3);
    assert_int_not_equal(plan.choice.ctile, 256);
    assert_null(st_proposal_of(&decision, ST_SOURCE_SOFTLOGIC));
    st_context_destroy(context);
}

static void test_modes(void **state) {
    (void)state;
    st_test_warnings warnings;
    static const char first[] = "soft(kl, 2, 3, 1); soft(kl, 3, 2, 1); soft(kl, 3, 2, 1)";
    static const char second[] = "soft(kl, 2, 0.7, 1); soft(kl, 3, 0.4, 1); soft(kl, 3, 0.4, 1)";
    const struct {
        const char *mode, *program;
        int32_t kl;
        double rules; /* the rule score of the winner */
    } cases[] = {{NULL, first, 3, 4},           {"sum", first, 3, 4},
                 {"normalize", first, 3, 4.0 / 7}, {"softmax", first, 2, exp(3) / (exp(3) + 2 * exp(2))},
                 {"prob", second, 2, 0.7},      {"sum", second, 3, 0.8},
                 {"normalize", second, 3, 0.8 / 1.5}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_plan plan;
        st_set_variable("SPIRAL_HEUR_MODE", cases[i].mode);
        st_set_variable("SPIRAL_HEUR_K", cases[i].program);
        st_context *context = st_context_with_warnings(&warnings);
        const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
        const st_decision decision = st_decide_for(context, &request, NULL, &plan);
        const st_proposal *proposal = &decision.proposals[decision.winner];
        assert_int_equal(plan.source, ST_SOURCE_SOFTLOGIC);
        assert_int_equal(plan.choice.kl, cases[i].kl);
        assert_near(proposal->score, score_by_hand(context, &request, &decision.proposals[0].choice, &plan.choice, cases[i].rules));
        st_context_destroy(context);
    }
}

/* What only keeps clear of something is a proposal too, and rests on the penalties it avoids. */
static void test_penalties_alone(void **state) {
    (void)state;
    st_test_warnings warnings;
    st_plan plan;
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    st_context *context = st_context_with_warnings(&warnings);
    st_decide_for(context, &request, NULL, &plan);
    const int32_t mk = plan.choice.mk;
    st_context_destroy(context);
    char program[64];
    snprintf(program, sizeof program, "\npenalty_if(mk == %d, 0.5)", mk);
    st_set_variable("SPIRAL_HEUR_K", program);
    context = st_context_with_warnings(&warnings);
    const st_decision decision = st_decide_for(context, &request, NULL, &plan);
    assert_int_equal(plan.source, ST_SOURCE_SOFTLOGIC);
    assert_int_not_equal(plan.choice.mk, mk);
    const st_proposal *proposal = &decision.proposals[decision.winner];
    assert_int_equal(proposal->mark_count, 1);
    assert_int_equal(proposal->marks[0].number, 2);
    assert_near(proposal->score, score_by_hand(context, &request, &decision.proposals[0].choice, &plan.choice, 0));
    st_context_destroy(context);
}

/* F, A and C, over weights and gains that let each of them win; the backend's own weight goes before the common one. */
static void test_scores(void **state) {
    (void)state;
    need_tables();
    st_test_warnings warnings;
    int wins[3] = {0};
    for (int common = 0; common < 2; common++)
        for (int step = -4; step <= 12; step++)
            for (double weight = 0.01; weight < 8; weight = weight * 3 + 0.01) {
                char program[128], prior[32], fields[64];
                st_plan plan;
                const double gain = step * 0.125;
                snprintf(fields, sizeof fields, "\"mk\":0,\"mkd\":3,\"n\":9,\"gain\":%.9g", gain);
                install(&here, fields, 0);
                snprintf(program, sizeof program, "soft(mk, 3, %.9g, 1)", weight);
                snprintf(prior, sizeof prior, "%.9g", gain);
                st_set_variable("SPIRAL_HEUR_K", program);
                st_set_variable("SPIRAL_HEUR_GEN_WEIGHT", common ? prior : "99");
                st_set_variable("SPIRAL_HEUR_GEN_WEIGHT_CPU", common ? NULL : prior);
                st_set_variable("SPIRAL_HEUR_GEN_WEIGHT_CUDA", "77");
                st_context *context = st_context_with_warnings(&warnings);
                const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
                const st_decision decision = st_decide_for(context, &request, NULL, &plan);
                const st_proposal *a = st_proposal_of(&decision, ST_SOURCE_SOFTLOGIC), *c = st_proposal_of(&decision, ST_SOURCE_TABLE);
                assert_true(a != NULL && c != NULL && decision.proposal_count == 3);
                assert_int_equal(a->choice.mk, 3);
                assert_int_equal(c->choice.mk, 0);
                const st_choice *fallback = &decision.proposals[0].choice;
                assert_near(a->score, score_by_hand(context, &request, fallback, &a->choice, atof(program + 12)));
                assert_near(c->score, 2 * gain);
                assert_true(decision.proposals[0].score == 0);
                const int32_t source = c->score >= 0 && c->score >= a->score ? ST_SOURCE_TABLE
                                       : a->score > 0                        ? ST_SOURCE_SOFTLOGIC
                                                                             : ST_SOURCE_FALLBACK;
                assert_int_equal(plan.source, source);
                assert_memory_equal(&plan.choice, &st_proposal_of(&decision, source)->choice, sizeof plan.choice);
                wins[source]++;
                st_context_destroy(context);
            }
    assert_true(wins[ST_SOURCE_FALLBACK] > 5 && wins[ST_SOURCE_TABLE] > 10 && wins[ST_SOURCE_SOFTLOGIC] > 10);
}

/* Equal Choices have equal gains, the measured one, and the rules speak for both: the prior alone tells them apart, and a tie is C's. */
static void test_equal_choices_have_equal_gains(void **state) {
    (void)state;
    need_tables();
    st_test_warnings warnings;
    install(&here, "\"mk\":0,\"mkd\":3,\"n\":9,\"gain\":0.125", 0);
    st_set_variable("SPIRAL_HEUR_K", "soft(mk, 0, 0.25, 1); soft(mkd, 3, 0.25, 1)");
    for (int turn = 0; turn < 2; turn++) {
        st_plan plan;
        st_set_variable("SPIRAL_HEUR_GEN_WEIGHT", turn == 0 ? "0" : "-0.0625");
        st_context *context = st_context_with_warnings(&warnings);
        const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
        const st_decision decision = st_decide_for(context, &request, NULL, &plan);
        const st_proposal *a = st_proposal_of(&decision, ST_SOURCE_SOFTLOGIC), *c = st_proposal_of(&decision, ST_SOURCE_TABLE);
        assert_memory_equal(&a->choice, &c->choice, sizeof a->choice);
        assert_true(a->score == 0.625 && c->score == (turn == 0 ? 0.625 : 0.5625));
        assert_int_equal(plan.source, turn == 0 ? ST_SOURCE_TABLE : ST_SOURCE_SOFTLOGIC);
        st_context_destroy(context);
    }
}

/* An entry that is the fallback has its gain, 0, whatever was measured. */
static void test_a_table_that_says_the_fallback(void **state) {
    (void)state;
    need_tables();
    st_test_warnings warnings;
    st_plan plan;
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    st_context *context = st_context_with_warnings(&warnings);
    st_decide_for(context, &request, NULL, &plan);
    st_context_destroy(context);
    char fields[96];
    snprintf(fields, sizeof fields, "\"mk\":%d,\"mkd\":%d,\"n\":9,\"gain\":2.5", plan.choice.mk, plan.choice.mkd);
    install(&here, fields, 0);
    context = st_context_with_warnings(&warnings);
    const st_decision decision = st_decide_for(context, &request, NULL, &plan);
    assert_int_equal(plan.source, ST_SOURCE_TABLE);
    assert_near(st_proposal_of(&decision, ST_SOURCE_TABLE)->score, 0.1);
    st_context_destroy(context);
}

/* What was measured is not given up for rules that weigh less, be they for what the fallback does, or for what has no effect. */
static void test_a_measured_gain_outweighs_rules(void **state) {
    (void)state;
    need_tables();
    st_test_warnings warnings;
    st_plan plan;
    static const char *const programs[] = {"soft(radix, 4, 0.001, 1)", "soft(mk, 2, 1, 1)", "soft(tile, 2048, 2, 1)",
                                           "penalty_if(mk == 0, 2)", "soft(kl, 1, 0.5, 1); soft(segments, 3, 0.5, 1)"};
    install(&here, "\"mk\":0,\"mkd\":3,\"n\":9,\"gain\":2.5", 0);
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        st_set_variable("SPIRAL_HEUR_K", programs[i]);
        st_context *context = st_context_with_warnings(&warnings);
        const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
        st_decide_for(context, &request, NULL, &plan);
        assert_int_equal(plan.choice.mk, 0);
        assert_int_equal(plan.source, ST_SOURCE_TABLE);
        st_context_destroy(context);
    }
}

/* A rule weighs what it says: little for a slow kernel leaves the kernel alone, also beside one that weighs much for a tile. */
static void test_small_weights_bias_little(void **state) {
    (void)state;
    st_test_warnings warnings;
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    st_plan plain, plan;
    st_context *context = st_context_with_warnings(&warnings);
    st_decide_for(context, &request, NULL, &plain);
    st_context_destroy(context);
    assert_int_not_equal(plain.choice.mk, 0);
    static const struct {
        const char *program;
        int32_t mk_stays, tile;
    } cases[] = {{"soft(mk, 0, 0.001, 1)", 1, 0},
                 {"soft(tile, 2048, 3, 1); soft(mk, 0, 0.001, 1)", 1, 2048},
                 {"soft(tile, 2048, 3, 1); soft(mk, 0, 1, 1); soft(mkd, 3, 1, 1)", 1, 2048},
                 {"soft(tile, 2048, 3, 1); soft(mk, 0, 9, 1)", 0, 2048}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_set_variable("SPIRAL_HEUR_K", cases[i].program);
        context = st_context_with_warnings(&warnings);
        const st_decision decision = st_decide_for(context, &request, NULL, &plan);
        assert_int_equal(plan.choice.mk, cases[i].mk_stays ? plain.choice.mk : 0);
        assert_int_equal(plan.choice.tile, cases[i].tile != 0 ? cases[i].tile : plain.choice.tile);
        /* The explanation shows what was wanted, and what that would have cost. */
        const st_proposal *a = st_proposal_of(&decision, ST_SOURCE_SOFTLOGIC);
        assert_non_null(a);
        assert_int_equal(a->score < 0, i == 0);
        st_context_destroy(context);
    }
}

/* The weight that nothing sets, and hard fields over the table's. */
static void test_table_alone(void **state) {
    (void)state;
    need_tables();
    st_test_warnings warnings;
    st_plan plan;
    install(&here, "\"mk\":0,\"mkd\":3,\"ctile\":1024", 0);
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    st_context *context = st_context_with_warnings(&warnings);
    st_decision decision = st_decide_for(context, &request, NULL, &plan);
    assert_int_equal(plan.source, ST_SOURCE_TABLE);
    assert_int_equal(plan.choice.mk, 0);
    assert_int_equal(plan.choice.ctile, 1024);
    assert_near(decision.proposals[1].score, 0.1);
    assert_non_null(strstr(st_explanation(context, &request, NULL), "tuner.json entry 1"));
    /* Not for the columns that the entry is not for. */
    const st_rank_request longer = st_request_for(ST_TOPK, 8, 100001, 40);
    st_decide_for(context, &longer, NULL, &plan);
    assert_int_equal(plan.source, ST_SOURCE_FALLBACK);
    st_context_destroy(context);
    st_set_variable("SPIRAL_HEUR_K", "ctile: 2048");
    context = st_context_with_warnings(&warnings);
    decision = st_decide_for(context, &request, NULL, &plan);
    assert_int_equal(plan.source, ST_SOURCE_DSL);
    assert_int_equal(plan.choice.mk, 0);
    assert_int_equal(plan.choice.ctile, 2048);
    assert_int_equal(st_proposal_of(&decision, ST_SOURCE_TABLE)->choice.ctile, 2048);
    st_context_destroy(context);
}

/* Measured elsewhere, the same entry is a hint: soft rules of little weight, and the explanation says what differs. */
static void test_a_stale_table_is_a_hint(void **state) {
    (void)state;
    need_tables();
    static const struct {
        struct stranger stranger;
        const char *said;
    } cases[] = {{{.device = "Another CPU"}, "measured with device Another CPU, which is "},
                 {{.driver = "1.0"}, "measured with driver 1.0, which is not named here"},
                 {{.isa = "other"}, "measured with instruction set other, which is "},
                 {{.kernel_hash = "1"}, "measured with kernel hash 0000000000000001, which is "},
                 {{.device = ""}, "does not say which device"}};
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        /* As it is, with a rule beside it, with soft rules off, installed with trust, and one that the model does not mind. */
        for (int turn = 0; turn < 5; turn++) {
            st_test_warnings warnings;
            st_plan plan;
            install(&cases[i].stranger, turn == 4 ? "\"mk\":2,\"mkd\":4,\"ctile\":8192" : "\"mk\":0,\"mkd\":3,\"ctile\":1024", turn == 3);
            st_set_variable("SPIRAL_HEUR_K", turn == 1 ? "soft(ctile, 2048, 0.06, 1)" : NULL);
            st_set_variable("SPIRAL_HEUR_SOFT", turn == 2 ? "0" : NULL);
            st_context *context = st_context_with_warnings(&warnings);
            const st_decision decision = st_decide_for(context, &request, NULL, &plan);
            const char *text = st_explanation(context, &request, NULL);
            if (turn == 3) {
                assert_int_equal(plan.source, ST_SOURCE_TABLE);
                assert_int_equal(decision.note_count, 0);
            } else {
                assert_null(st_proposal_of(&decision, ST_SOURCE_TABLE));
                assert_int_equal(decision.note_count, 1);
                if (strstr(decision.notes[0], cases[i].said) == NULL) fail_msg("\"%s\" is not in: %s", cases[i].said, decision.notes[0]);
                assert_non_null(strstr(text, turn == 2 ? "ignored, because soft rules are off" : "a hint alone"));
            }
            if (turn == 2) {
                assert_int_equal(plan.source, ST_SOURCE_FALLBACK);
            } else if (turn != 3) {
                const st_proposal *hint = st_proposal_of(&decision, ST_SOURCE_SOFTLOGIC);
                const st_choice *choice = &hint->choice;
                /* The slow family is left alone; a field that costs nothing is taken. */
                assert_int_equal(plan.source, ST_SOURCE_SOFTLOGIC);
                assert_int_not_equal(choice->mk, ST_MK_BITONIC);
                assert_int_equal(choice->ctile, turn == 0 ? 1024 : turn == 1 ? 2048 : 8192);
                /* ST_HINT_WEIGHT in all, shared among three fields. */
                const double bonus = turn == 0 ? ST_HINT_WEIGHT / 3 : turn == 1 ? 0.06 : ST_HINT_WEIGHT;
                assert_near(hint->score, score_by_hand(context, &request, &decision.proposals[0].choice, choice, bonus));
                assert_int_equal(hint->mark_count, 1);
            }
            st_context_destroy(context);
        }
}

/* In one table what was measured here is C, and what was measured elsewhere is not heard beside it, however much it says. */
static void test_measured_here_beats_hints(void **state) {
    (void)state;
    need_tables();
    static const struct stranger elsewhere = {.device = "Another CPU"};
    st_test_warnings warnings;
    st_plan plan;
    for (int order = 0; order < 2; order++) {
        char text[4096] = "[";
        write_entry(text, sizeof text, order ? &here : &elsewhere, order ? "\"mk\":0,\"mkd\":3" : "\"mk\":3,\"mkd\":0,\"kl\":2,\"ctile\":512");
        strcat(text, ",");
        write_entry(text, sizeof text, order ? &elsewhere : &here, order ? "\"mk\":3,\"mkd\":0,\"kl\":2,\"ctile\":512" : "\"mk\":0,\"mkd\":3");
        strcat(text, "]");
        st_install_table_text(text, 0);
        st_context *context = st_context_with_warnings(&warnings);
        const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
        const st_decision decision = st_decide_for(context, &request, NULL, &plan);
        assert_int_equal(plan.source, ST_SOURCE_TABLE);
        assert_int_equal(plan.choice.mk, 0);
        assert_int_equal(decision.note_count, 0);
        assert_int_equal(decision.proposal_count, 2);
        /* For other caps than the device's, the same entry is a hint, and one that the model holds for slow. */
        st_device_caps caps = context->registry.items[0].info.caps;
        caps.l2_cache += 4096;
        const st_decision other = st_decide_for(context, &request, &caps, &plan);
        assert_int_equal(plan.source, ST_SOURCE_FALLBACK);
        assert_true(st_proposal_of(&other, ST_SOURCE_SOFTLOGIC)->score < 0);
        assert_int_equal(other.note_count, 1);
        assert_non_null(strstr(other.notes[0], "the plan is for other caps"));
        st_context_destroy(context);
    }
}

/* A context hears what its options say, also when it is told to look again. */
static void test_what_a_context_hears(void **state) {
    (void)state;
    need_tables();
    static const struct {
        int32_t heuristics, source;
    } cases[] = {{ST_HEURISTICS_ALL, ST_SOURCE_DSL}, {ST_HEURISTICS_TABLE, ST_SOURCE_TABLE}, {ST_HEURISTICS_NONE, ST_SOURCE_FALLBACK}};
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    install(&here, "\"mk\":0,\"mkd\":3", 0);
    st_set_variable("SPIRAL_HEUR_K", "mk: 3");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = cases[i].heuristics};
        st_context *context = NULL;
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        for (int again = 0; again < 2; again++) {
            st_plan plan;
            assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
            assert_int_equal(plan.source, cases[i].source);
            assert_int_equal(st_context_reload(context), ST_OK);
        }
        st_context_destroy(context);
    }
    for (int32_t wrong = -1; wrong <= 3; wrong += 4) {
        const st_context_options options = {.struct_size = sizeof options, .heuristics = wrong};
        st_context *context = NULL;
        assert_int_equal(st_context_create(&options, &context), ST_E_ARGUMENT);
        assert_non_null(strstr(st_last_message(), "options.heuristics"));
    }
}

/* A variable that has nothing to say to a context is not read, and so cannot be wrong. */
static void test_variables_that_are_not_heard(void **state) {
    (void)state;
    static const struct {
        const char *name;
        int32_t first_deaf;
    } cases[] = {{"SPIRAL_HEUR_MODE", ST_HEURISTICS_TABLE}, {"SPIRAL_HEUR_GEN_WEIGHT_CPU", ST_HEURISTICS_NONE}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_set_variable(cases[i].name, "nonsense");
        for (int32_t heuristics = ST_HEURISTICS_ALL; heuristics <= ST_HEURISTICS_NONE; heuristics++) {
            const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = heuristics};
            st_context *context = NULL;
            const st_status wanted = heuristics < cases[i].first_deaf ? ST_E_ARGUMENT : ST_OK;
            assert_int_equal(st_context_create(&options, &context), wanted);
            if (wanted != ST_OK) assert_non_null(strstr(st_last_message(), cases[i].name));
            else assert_int_equal(st_context_reload(context), ST_OK);
            st_context_destroy(context);
        }
        st_set_variable(cases[i].name, NULL);
    }
}

/* A table that comes, goes, and cannot be read, as the context is told to look again. */
static void test_reload_of_the_table(void **state) {
    (void)state;
    need_tables();
    st_test_warnings warnings;
    st_plan plan;
    const st_rank_request request = st_request_for(ST_TOPK, 8, 60000, 40);
    st_context *context = st_context_with_warnings(&warnings);
    static const int32_t sources[] = {ST_SOURCE_FALLBACK, ST_SOURCE_TABLE, ST_SOURCE_TABLE, ST_SOURCE_FALLBACK, ST_SOURCE_FALLBACK};
    for (int turn = 0; turn < 5; turn++) {
        if (turn == 1) install(&here, "\"mk\":0,\"mkd\":3", 0);
        if (turn == 2) install(&here, "\"mk\":3,\"mkd\":0", 0);
        if (turn == 3) st_put_state_file("tuner.json", "[{]");
        if (turn == 4) assert_int_equal(st_table_remove_installed(), ST_OK);
        assert_int_equal(st_context_reload(context), ST_OK);
        assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
        assert_int_equal(plan.source, sources[turn]);
        if (turn == 1 || turn == 2) assert_int_equal(plan.choice.mk, turn == 1 ? 0 : 3);
        assert_int_equal(warnings.count, turn >= 3);
        assert_int_equal(strstr(st_explanation(context, &request, NULL), "table is not used") != NULL, turn == 3);
    }
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_nobody_speaks, st_forget_heuristics),
        cmocka_unit_test_setup(test_soft_rules_off, st_forget_heuristics),
        cmocka_unit_test_setup(test_modes, st_forget_heuristics),
        cmocka_unit_test_setup(test_penalties_alone, st_forget_heuristics),
        cmocka_unit_test_setup(test_scores, st_forget_heuristics),
        cmocka_unit_test_setup(test_equal_choices_have_equal_gains, st_forget_heuristics),
        cmocka_unit_test_setup(test_a_table_that_says_the_fallback, st_forget_heuristics),
        cmocka_unit_test_setup(test_a_measured_gain_outweighs_rules, st_forget_heuristics),
        cmocka_unit_test_setup(test_small_weights_bias_little, st_forget_heuristics),
        cmocka_unit_test_setup(test_table_alone, st_forget_heuristics),
        cmocka_unit_test_setup(test_a_stale_table_is_a_hint, st_forget_heuristics),
        cmocka_unit_test_setup(test_measured_here_beats_hints, st_forget_heuristics),
        cmocka_unit_test_setup(test_what_a_context_hears, st_forget_heuristics),
        cmocka_unit_test_setup(test_variables_that_are_not_heard, st_forget_heuristics),
        cmocka_unit_test_setup(test_reload_of_the_table, st_forget_heuristics),
    };
    return cmocka_run_group_tests(tests, st_open_state_folder, st_close_state_folder);
}
