/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rule_fit.c - learns the weights of soft rules by minimizing the expected log time.
 *
 * Plan j of a request has the score s_j = predicted gain + sum of the weights of the rules that it satisfies, and the measured log time
 * t_j. The planner takes the highest score, which has no gradient. So it is relaxed to p = softmax(s / T), and the loss is L = sum p_j t_j:
 *
 *     dL/dw_r = sum over the plans j that satisfy rule r of p_j (t_j - L) / T
 *
 * For example, take two plans with equal scores, of which only the first satisfies the rule and is twice as slow. Then L = 0.35 and
 * dL/dw = 0.5 (0.69 - 0.35) / T > 0, so the weight falls.
 *
 * Each weight is one row of a hypergrad tape, moved by Riemannian Adam. The temperature T falls from round to round, so that the relaxation
 * approaches the planner. It never matches it, because the planner searches field by field and can leave the measured plans. So the real
 * planner scores the weights after every round, and the best round wins.
 */
#include "spiraltorch/rule_fit.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "engine/context_state.h"
#include "rule_fit/fit_examples.h"
#include "spiralk/softlogic.h"
#include "spiraltorch/hypergrad.h"

/* Weights stay in [-10, 10]. The ball has twice that radius, so that steps at the limit are still 3/4 as long as at the origin. */
static const float most_weight = 10;
static const double curvature = -1.0 / 400;

/*
 * The first descent starts from the given weights, which may be far off. The second starts from 0, where rules have no effect. The third
 * goes on from there, and is hot enough to reach plans whose scores are so low that the others get no gradient from them.
 */
static const double from_given[] = {1, 1, 1, 0.5, 0.5, 0.25, 0.25, 0.1, 0.1, 0.05, 0.05};
static const double from_zero[] = {0.05, 0.05, 0.1, 0.1, 0.25, 0.25, 0.5, 1, 0.25, 0.1, 0.05};
static const double reheated[] = {4, 2, 2, 1, 1, 0.5, 0.25, 0.25, 0.1, 0.05, 0.05};
enum { ROUNDS = sizeof from_given / sizeof from_given[0], STEPS = 24 };

/* The learning rate per unit of temperature. At the origin, an Adam step moves a weight by about half the rate. */
static const double rate = 0.4;

/*
 * The three margins below are in log time, for each example that a rule distinguishes (fit_examples.h). In the mean over all examples, they
 * shrink with the rule's share. Otherwise the examples that a narrow rule does not touch would hide its gain.
 */

/* The cost of a unit of weight. Of weights that plan equally well, the smaller ones win. */
static const double weight_cost = 1e-4;

/* Rivals are timed with few samples. A weight must beat 0 by this much, or it has only fitted that noise. */
static const double noise = 0.005;

/* Regret must fall by this much, on the training and on the held-out examples, before the program is changed. */
static const double least_improvement = 0.001;

/* Each rule that is pruned costs a run of the planner over all examples. */
enum { MAX_PRUNED = 16 };

struct fitting {
    st_context *context;
    st_weighted_program program;
    st_fit_examples examples;
    float *weights, *gradient;                   /* one element per rule, like the next two */
    float *best, *closest;                       /* the weights with the least cost, with and without the margin for noise */
    double best_cost, best_regret, closest_cost; /* on the training examples */
};

static int is_distinguished(const struct fitting *fit, int64_t r) { return fit->examples.distinguished[r] > 0; }

static double share_of(const struct fitting *fit, int32_t r) {
    return fit->examples.distinguished[r] / (double)(fit->examples.count - fit->examples.held_out);
}

static void add_gradient(const struct fitting *fit, const st_fit_example *example, double temperature, double share) {
    const int32_t *satisfied = fit->examples.satisfied;
    double scores[ST_FIT_OPTIONS], highest = -HUGE_VAL, total = 0, loss = 0;
    for (int32_t j = 0; j < example->count; j++) {
        const st_fit_option *option = &example->options[j];
        scores[j] = option->is_allowed ? option->fixed_score : -HUGE_VAL;
        for (size_t i = 0; i < option->count; i++) scores[j] += fit->weights[satisfied[option->first + i]];
        highest = fmax(highest, scores[j]);
    }
    if (!isfinite(highest)) return;
    for (int32_t j = 0; j < example->count; j++) {
        scores[j] = exp((scores[j] - highest) / temperature);
        total += scores[j];
        loss += scores[j] * example->options[j].log_regret;
    }
    for (int32_t j = 0; j < example->count; j++) {
        const st_fit_option *option = &example->options[j];
        const double slope = share * scores[j] / total * (option->log_regret - loss / total) / temperature;
        for (size_t i = 0; i < option->count; i++) fit->gradient[satisfied[option->first + i]] += (float)slope;
    }
}

static float clamp_weight(float weight) { return fminf(fmaxf(weight, -most_weight), most_weight); }

/* The tape moves only the rows that get a gradient, so all other weights keep their bits. */
static st_status step(const struct fitting *fit, st_hypergrad *tape, st_tensor *weights, double temperature) {
    const st_fit_examples *examples = &fit->examples;
    st_status status = st_hypergrad_reset(tape);
    for (int32_t r = 0; r < fit->program.count; r++) {
        if (is_distinguished(fit, r)) fit->weights[r] = clamp_weight(fit->weights[r]);
        fit->gradient[r] = (float)(weight_cost * share_of(fit, r)) * fit->weights[r];
    }
    for (int64_t i = 0; i < examples->count; i++)
        if (!examples->items[i].is_held_out)
            add_gradient(fit, &examples->items[i], temperature, 1.0 / (double)(examples->count - examples->held_out));
    for (int64_t r = 0; r < fit->program.count && status == ST_OK; r++)
        if (is_distinguished(fit, r)) status = st_hypergrad_accumulate_rows(tape, 1, &r, &fit->gradient[r]);
    if (status == ST_OK) status = st_hypergrad_apply(tape, weights);
    for (int32_t r = 0; r < fit->program.count; r++)
        if (is_distinguished(fit, r)) fit->weights[r] = clamp_weight(fit->weights[r]);
    return status;
}

static st_status regret_with(struct fitting *fit, const float *weights, int32_t held_out, st_rule_regret *regret) {
    st_rule_book book;
    st_status status = st_weighted_program_compile(&fit->program, weights, &book);
    if (status == ST_OK) status = st_fit_examples_regret(&fit->examples, &book, held_out, regret);
    st_rule_book_clear(&book);
    return status;
}

/* Scores the current weights with the real planner, and keeps them if they are the best so far. */
static st_status keep_if_best(struct fitting *fit, double *cost) {
    const size_t bytes = (size_t)fit->program.count * sizeof *fit->best;
    st_rule_regret regret;
    const st_status status = regret_with(fit, fit->weights, 0, &regret);
    if (status != ST_OK) return status;

    *cost = log(regret.regret);
    for (int32_t r = 0; r < fit->program.count; r++) *cost += weight_cost * share_of(fit, r) * fabsf(fit->weights[r]);
    if (*cost < fit->closest_cost) {
        fit->closest_cost = *cost;
        memcpy(fit->closest, fit->weights, bytes);
    }

    *cost += noise * st_fit_examples_share(&fit->examples, fit->weights);
    if (*cost >= fit->best_cost) return ST_OK;
    fit->best_cost = *cost;
    fit->best_regret = regret.regret;
    memcpy(fit->best, fit->weights, bytes);
    return ST_OK;
}

/* The rule with a weight that distinguishes the most examples, among those after `previous` in that order; -1 if there is none. */
static int32_t next_widest(const struct fitting *fit, int32_t previous) {
    const int32_t *counts = fit->examples.distinguished;
    int32_t widest = -1;
    for (int32_t r = 0; r < fit->program.count; r++) {
        const int is_after = previous < 0 || counts[r] < counts[previous] || (counts[r] == counts[previous] && r > previous);
        if (is_after && counts[r] > 0 && fit->weights[r] != 0 && (widest < 0 || counts[r] > counts[widest])) widest = r;
    }
    return widest;
}

/*
 * A descent leaves some weight on every rule, so a narrow rule's gain would have to cover the margin of a wide one. This sets the widest
 * rules to 0 in turn, and leaves them so unless the cost rises.
 */
static st_status prune(struct fitting *fit) {
    double cost;
    memcpy(fit->weights, fit->closest, (size_t)fit->program.count * sizeof *fit->weights);
    st_status status = keep_if_best(fit, &cost);

    int32_t r = next_widest(fit, -1);
    for (int tries = 0; tries < MAX_PRUNED && r >= 0 && status == ST_OK; tries++, r = next_widest(fit, r)) {
        const float weight = fit->weights[r];
        double pruned_cost = HUGE_VAL;
        fit->weights[r] = 0;
        status = keep_if_best(fit, &pruned_cost);
        if (pruned_cost > cost) fit->weights[r] = weight;
        cost = fmin(cost, pruned_cost);
    }
    return status;
}

static st_status descend(struct fitting *fit, const double temperatures[ROUNDS]) {
    st_hypergrad_options options;
    st_hypergrad *tape = NULL;
    st_tensor *weights = NULL;
    double cost;
    st_hypergrad_options_init(&options, fit->program.count, 1, curvature, rate);
    options.optimiser = ST_OPTIMISER_ADAM;
    options.memory = 0.9; /* gradients shrink by orders of magnitude as the softmax saturates */
    st_status status = st_hypergrad_create(fit->context, &options, &tape);
    if (status == ST_OK) status = st_tensor_view(fit->context, fit->program.count, 1, 1, fit->weights, &weights);
    for (int round = 0; round < ROUNDS && status == ST_OK; round++) {
        status = st_hypergrad_set_rate(tape, rate * temperatures[round]);
        for (int i = 0; i < STEPS && status == ST_OK; i++) status = step(fit, tape, weights, temperatures[round]);
        if (status == ST_OK) status = keep_if_best(fit, &cost);
    }
    st_tensor_destroy(weights);
    st_hypergrad_destroy(tape);
    return status;
}

/* Sets the weights as they were written. With `zeroes`, those that can be fitted become 0. */
static void start(struct fitting *fit, int zeroes) {
    for (int32_t r = 0; r < fit->program.count; r++) {
        const st_weighted_rule *rule = &fit->program.rules[r];
        fit->weights[r] = rule->length == 0 || (zeroes && is_distinguished(fit, r)) ? 0 : (float)rule->weight;
    }
}

/* The factor by which regret must fall. The gain may come from the narrowest of the rules whose weights have changed. */
static double required_improvement(const struct fitting *fit) {
    double share = 1;
    for (int32_t r = 0; r < fit->program.count; r++)
        if (is_distinguished(fit, r) && fit->best[r] != (float)fit->program.rules[r].weight) share = fmin(share, share_of(fit, r));
    return 1 + least_improvement * share;
}

static st_status learn(struct fitting *fit, st_rule_fit *result) {
    static const st_rule_book no_rules = {.count = 0};
    st_rule_regret given, fitted;
    double cost;
    result->held_out = fit->examples.held_out;
    result->training = fit->examples.count - fit->examples.held_out;
    st_status status = st_fit_examples_regret(&fit->examples, &no_rules, 1, &result->without_rules);
    if (status == ST_OK) status = regret_with(fit, NULL, 1, &result->before);
    if (status == ST_OK) status = regret_with(fit, NULL, 0, &given);
    result->after = result->before;
    if (status != ST_OK || fit->program.count == 0) return status;
    start(fit, 0);
    status = descend(fit, from_given);
    start(fit, 1);
    if (status == ST_OK) status = keep_if_best(fit, &cost);
    if (status == ST_OK) status = descend(fit, from_zero);
    if (status == ST_OK) status = descend(fit, reheated);
    if (status == ST_OK) status = prune(fit);
    if (status == ST_OK) status = regret_with(fit, fit->best, 1, &fitted);
    if (status != ST_OK) return status;

    const double factor = required_improvement(fit);
    result->improved = fit->best_regret * factor < given.regret && fitted.regret * factor < result->before.regret;
    if (result->improved) result->after = fitted;
    return ST_OK;
}

/* ---- the report ---- */

static void show_handwritten(const struct fitting *fit, int32_t r, int32_t improved, const st_rule_fit_options *options) {
    const st_weighted_rule *rule = &fit->program.rules[r];
    st_fitted_rule shown = {.struct_size = sizeof shown, .line = rule->line, .before = rule->weight, .after = rule->weight};
    if (rule->is_penalty)
        shown.kept = "only soft rules are fitted";
    else if (rule->length == 0)
        shown.kept = "its weight is computed";
    else if (!is_distinguished(fit, r))
        shown.kept = "no measurement distinguishes it";
    else if (improved && fit->best[r] != (float)rule->weight)
        shown.after = (double)lroundf(fit->best[r] * ST_WEIGHT_STEPS) / ST_WEIGHT_STEPS;
    options->show(options->user, &shown);
}

/* Returns the learned line with the lowest line number above `line`, or NULL. The index is sorted by bucket. */
static const st_learned_place *learned_after(const st_learned_index *index, int32_t line) {
    const st_learned_place *next = NULL;
    for (int32_t i = 0; i < index->count; i++)
        if (index->places[i].number > line && (next == NULL || index->places[i].number < next->number)) next = &index->places[i];
    return next;
}

static void show_rules(const struct fitting *fit, int32_t improved, const st_rule_fit_options *options) {
    const st_learned_index *index = &fit->program.book.learned;
    const st_learned_place *place = learned_after(index, 0);
    for (int32_t r = 0; r < fit->program.count || place != NULL;) {
        if (place == NULL || (r < fit->program.count && fit->program.rules[r].line < place->number)) {
            show_handwritten(fit, r++, improved, options);
            continue;
        }
        st_learned_line line;
        const double weight = st_learned_read(index->text + place->start, place->length, &line) ? line.weight / 100.0 : NAN;
        options->show(options->user,
                      &(st_fitted_rule){sizeof(st_fitted_rule), place->number, "online autotuning learned it", weight, weight});
        place = learned_after(index, place->number);
    }
}

static st_status fit_program(struct fitting *fit, const st_rule_fit_options *options, char *out, size_t capacity, st_rule_fit *result) {
    const size_t count = (size_t)fit->program.count + 1, bytes = 4 * count * sizeof(float);
    size_t length = 0;
    fit->weights = st_allocate_zeroed(fit->program.host, bytes);
    if (fit->weights == NULL) return st_fail(ST_E_MEMORY, "no memory for %d weights", fit->program.count);
    fit->best = fit->weights + count;
    fit->closest = fit->best + count;
    fit->gradient = fit->closest + count;
    st_status status = st_fit_examples_open(fit->context, options, &fit->program, &fit->examples);
    if (status == ST_OK) status = learn(fit, result);
    if (status == ST_OK) status = st_weighted_program_write(&fit->program, result->improved ? fit->best : NULL, out, capacity, &length);
    if (status == ST_OK && options->show != NULL) show_rules(fit, result->improved, options);
    result->length = length;
    st_fit_examples_close(&fit->examples);
    st_release(fit->program.host, fit->weights, bytes);
    return status;
}

st_status st_spiralk_fit(st_context *context, const char *text, uint64_t bytes, const st_rule_fit_options *options, char *out,
                         uint64_t capacity, st_rule_fit *result) {
    ST_PLAIN_FLOATS;
    st_rule_fit_options given;
    st_rule_fit own = {.struct_size = sizeof own};
    if (context == NULL || text == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", context == NULL ? "context" : "text");
    if (options == NULL || out == NULL || result == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", options == NULL ? "options" : out == NULL ? "out" : "result");
    st_status status = ST_READ_STRUCT(st_rule_fit_options, &given, options, "options");
    if (status == ST_OK) status = ST_CHECK_SIZE(st_rule_fit, result, "result");
    if (status != ST_OK) return status;
    if (context->heuristics == ST_HEURISTICS_ALL && (!context->rules.book.soft || context->rules.book.mode != ST_SOFT_SUM))
        return st_fail(ST_E_STATE, "weights are fitted for soft rules in mode sum; unset SPIRAL_HEUR_SOFT and SPIRAL_HEUR_MODE");
    struct fitting fit = {.context = context, .best_cost = HUGE_VAL, .closest_cost = HUGE_VAL};
    status = st_weighted_program_open(&context->resources.host, text, bytes < SIZE_MAX ? (size_t)bytes : SIZE_MAX, &fit.program);
    if (status == ST_OK) status = fit_program(&fit, &given, out, capacity < SIZE_MAX ? (size_t)capacity : SIZE_MAX, &own);
    st_weighted_program_close(&fit.program);
    if (status == ST_OK) *result = own;
    return status;
}
