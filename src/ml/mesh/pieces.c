/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pieces.c - an exchange in messages of bounded size.
 *
 * The requester cuts its shared elements into pieces, and sends a request for each without waiting. The responder applies each piece once,
 * and keeps its response until the next exchange begins. Both sides apply the move as it is on the wire, after rounding, so the sum of
 * their totals is conserved exactly even with float32 messages.
 *
 *     requester                      responder
 *     pieces 0, 1, 2           ->    piece 1 is lost
 *                              <-    responses 0, 2
 *     piece 1                  ->    the last piece was answered, so the unanswered ones are sent again
 *                              <-    response 1 completes the exchange
 *
 * After a timeout only the last piece is repeated (a tail loss probe, RFC 8985), so a slow responder is not sent the whole model again.
 * An agent that is joining gets a neighbor's totals in the same way, as copies instead of moves.
 */
#include "base/fail.h"
#include "base/memory.h"
#include "mesh/agent.h"

/* A requester's pieces are UNSENT, SENT, then DONE. A responder's are UNSENT until requested, and then OWED or DONE. */
enum { UNSENT, SENT, OWED, DONE };

/* ---- the elements of a run ---- */

typedef struct span {
    st_totals values, flow; /* flow.low is NULL on a link that keeps no flow */
    size_t count;
    uint32_t format;
    int is_wide_on_both_sides;
} span;

static span span_of(const st_agent *agent, const st_link *link, size_t index, st_run run) {
    const st_agent_array *array = &agent->arrays[index];
    return (span){.values = st_array_totals(agent->values, array, run.first),
                  .flow = link->flow != NULL ? st_array_totals(link->flow, array, run.first) : (st_totals){NULL, NULL},
                  .count = run.count,
                  .format = run.format,
                  .is_wide_on_both_sides = array->is_statistic && (link->manifest.traits[index] & ST_IS_STATISTIC) != 0};
}

static uint64_t word_at(const char *numbers, size_t i) {
    uint64_t word;
    memcpy(&word, numbers + i * sizeof word, sizeof word);
    return word;
}

static double float_at(uint32_t format, const char *numbers, size_t i) {
    if (format == ST_AS_F64) return st_fixed_double(word_at(numbers, i));
    float number;
    memcpy(&number, numbers + i * sizeof number, sizeof number);
    return (double)number;
}

static void put_number(uint32_t format, char *numbers, size_t i, double number) {
    const float narrow = (float)number;
    const uint64_t word = format == ST_AS_FIXED ? st_to_fixed(number) : st_fixed_bits(number);
    if (format == ST_AS_F32)
        memcpy(numbers + i * sizeof narrow, &narrow, sizeof narrow);
    else
        memcpy(numbers + i * sizeof word, &word, sizeof word);
}

static void write_values(const st_agent *agent, const span *at, char *numbers) {
    if (at->format == ST_AS_F32)
        agent->kernels->narrow(at->count, at->values.low, numbers);
    else if (at->format == ST_AS_FIXED)
        memcpy(numbers, at->values.low, at->count * sizeof *at->values.low);
    else
        for (size_t i = 0; i < at->count; i++) put_number(at->format, numbers, i, st_total_get(at->values, i));
}

static void copy_values(const span *at, const char *numbers) {
    if (at->format == ST_AS_FIXED)
        memcpy(at->values.low, numbers, at->count * sizeof *at->values.low);
    else
        for (size_t i = 0; i < at->count; i++) st_total_set(at->values, i, float_at(at->format, numbers, i));
}

/* Adds (sign 1) or subtracts (sign -1) moves, as they are on the wire. */
static void add_moves(const span *at, st_totals totals, const char *moves, int sign) {
    if (totals.low == NULL) return;
    if (at->format == ST_AS_FIXED)
        for (size_t i = 0; i < at->count; i++) totals.low[i] += sign > 0 ? word_at(moves, i) : 0 - word_at(moves, i);
    else
        for (size_t i = 0; i < at->count; i++) st_total_add(totals, i, sign * float_at(at->format, moves, i));
}

/* Moves toward the requester's values, stores the moves, and returns the largest distance. */
static double move_toward(const st_agent *agent, const span *at, const char *theirs, double fraction, char *moves) {
    if (at->format == ST_AS_F32 && at->flow.low == NULL)
        return (double)agent->kernels->move(at->count, at->values.low, theirs, fraction, moves);
    const double leaning = st_agent_leaning(agent), limit = at->is_wide_on_both_sides ? ST_WIDE_TOTAL_LIMIT : ST_TOTAL_LIMIT;
    double most = 0;
    for (size_t i = 0; i < at->count; i++) {
        const double own = at->format == ST_AS_FIXED ? 0 : st_total_get(at->values, i);
        double distance =
            at->format == ST_AS_FIXED ? st_from_fixed(word_at(theirs, i) - at->values.low[i]) : float_at(at->format, theirs, i) - own;
        if (at->flow.low != NULL) distance -= leaning * st_total_get(at->flow, i);
        const int fits = fabs(distance) <= 4 * limit;
        /* Large doubles cannot come closer than their own rounding. */
        if (!(fabs(distance) <= most || fabs(distance) <= fabs(own) * 0x1p-50)) most = fits ? fabs(distance) : (double)INFINITY;
        put_number(at->format, moves, i, fits ? fraction * distance : 0);
    }
    add_moves(at, at->values, moves, 1);
    add_moves(at, at->flow, moves, 1);
    return most;
}

static void move_back(const st_agent *agent, const span *at, const char *moves) {
    if (at->format == ST_AS_F32)
        agent->kernels->move_back(at->count, at->values.low, moves);
    else
        add_moves(at, at->values, moves, -1);
    add_moves(at, at->flow, moves, -1);
}

/* ---- the state of an exchange ---- */

void st_round_free(const st_agent *agent, st_round *round) {
    const st_host *host = &agent->resources->host;
    for (size_t i = 0; i < round->count; i++) st_release(host, round->pieces[i].response, round->pieces[i].capacity);
    st_release(host, round->pieces, round->count * sizeof *round->pieces);
    *round = (st_round){.number = 0};
}

static st_status begin_round(const st_agent *agent, st_link *link, size_t count) {
    const st_host *host = &agent->resources->host;
    st_round *round = &link->round;
    if (link->flow == NULL && (st_agent_keeps_flow(agent) || (link->other_traits & ST_KEEPS_FLOW) != 0)) {
        link->flow = st_allocate_zeroed(host, agent->limbs * sizeof *link->flow);
        if (link->flow == NULL) return st_fail(ST_E_MEMORY, "no memory for the link to agent %llu", (unsigned long long)link->id);
    }
    if (count != round->count) {
        st_piece *pieces = st_allocate_zeroed(host, count * sizeof *pieces);
        if (pieces == NULL) return st_fail(ST_E_MEMORY, "no memory for the link to agent %llu", (unsigned long long)link->id);
        st_round_free(agent, round);
        round->pieces = pieces;
    }
    *round = (st_round){.number = link->exchanges + 1, .count = count, .pieces = round->pieces};
    for (size_t i = 0; i < count; i++) round->pieces[i].state = UNSENT;
    return ST_OK;
}

static void finish_piece(st_agent *agent, st_link *link, double residual) {
    st_round *round = &link->round;
    round->residual = fmax(round->residual, residual);
    if (++round->finished < round->count) return;
    link->exchanges++;
    link->awaits = 0;
    link->residual = round->residual;
    if (round->copied == round->count) st_agent_finish_joining(agent, link);
    round->copied = 0;
}

/* Returns the first piece in a state, or the number of pieces. No piece before round->next is waiting to be sent. */
static size_t next_piece(st_round *round, int state) {
    while (round->next < round->count && round->pieces[round->next].state != state) round->next++;
    return round->next;
}

void st_round_resend(st_link *link) {
    for (size_t i = 0; i < link->round.count; i++)
        if (link->round.pieces[i].state == SENT) link->round.pieces[i].state = UNSENT;
    link->round.next = 0;
    link->awaits = 0;
}

int st_round_owes(st_link *link) { return next_piece(&link->round, OWED) < link->round.count; }

/* ---- writing ---- */

static uint32_t format_for(const st_agent *agent, const st_link *link, size_t index, uint32_t mode) {
    const st_agent_array *array = &agent->arrays[index];
    const unsigned theirs = link->manifest.traits[index];
    if (array->is_statistic || (theirs & ST_IS_STATISTIC) != 0) return ST_AS_F64;
    return array->is_double || (theirs & ST_IS_DOUBLE) != 0 || agent->tolerance >= 0 || mode != ST_MOVE ? ST_AS_FIXED : ST_AS_F32;
}

/* Lists the parts of the shared arrays that fall in a piece, and returns their number. */
static uint32_t write_runs(const st_agent *agent, const st_link *link, const st_message_extension *extension, char *payload) {
    size_t skipped = (size_t)extension->piece * (size_t)agent->sharing.piece, left = (size_t)agent->sharing.piece;
    uint32_t runs = 0;
    for (size_t i = 0; i < agent->array_count && left > 0; i++) {
        const size_t count = agent->arrays[i].is_loaded ? agent->arrays[i].count : 0;
        if (skipped >= count) {
            skipped -= count;
            continue;
        }
        const st_run run = {.array = (uint32_t)i,
                            .first = (uint32_t)skipped,
                            .count = (uint32_t)(count - skipped < left ? count - skipped : left),
                            .format = format_for(agent, link, i, extension->mode)};
        memcpy(payload + runs++ * sizeof run, &run, sizeof run);
        left -= run.count;
        skipped = 0;
    }
    return runs;
}

static size_t count_pieces(const st_agent *agent) {
    size_t elements = 0;
    for (size_t i = 0; i < agent->array_count; i++) elements += agent->arrays[i].is_loaded ? agent->arrays[i].count : 0;
    return elements == 0 ? 1 : (elements - 1) / (size_t)agent->sharing.piece + 1;
}

st_status st_round_write_request(st_agent *agent, st_link *link, st_message *message, char *payload) {
    st_round *round = &link->round;
    const st_status status = round->number == link->exchanges + 1 ? ST_OK : begin_round(agent, link, count_pieces(agent));
    if (status != ST_OK) return status;
    if (next_piece(round, UNSENT) < round->count) round->last_sent = round->next;
    round->pieces[round->last_sent].state = SENT;
    st_message_extension *extension = &message->extension;
    extension->piece = (uint32_t)round->last_sent;
    extension->pieces = (uint32_t)round->count;
    extension->mode = agent->options.joins ? ST_FETCH : link->other_joins ? ST_COPY : ST_MOVE;
    extension->entries = write_runs(agent, link, extension, payload);
    message->size = extension->entries * sizeof(st_run);
    for (size_t i = 0; i < extension->entries && extension->mode != ST_FETCH; i++) {
        const st_run run = st_run_at(payload, i);
        const span at = span_of(agent, link, run.array, run);
        write_values(agent, &at, payload + message->size);
        message->size += st_run_bytes(run);
    }
    link->awaits = next_piece(round, UNSENT) == round->count;
    return ST_OK;
}

void st_round_write_response(st_link *link, st_message *message, char *payload) {
    st_round *round = &link->round;
    st_piece *piece = &round->pieces[next_piece(round, OWED)];
    piece->state = DONE;
    message->header.question = round->number;
    message->header.residual = piece->residual;
    message->extension.piece = (uint32_t)round->next;
    message->extension.pieces = (uint32_t)round->count;
    message->extension.mode = piece->mode;
    message->extension.entries = piece->runs;
    message->size = piece->size;
    if (piece->size > 0) memcpy(payload, piece->response, piece->size);
}

/* ---- reading ---- */

/* Runs name arrays by the requester's index. Returns this agent's, or array_count. */
static size_t own_index(const st_agent *agent, const st_link *link, st_run run) {
    if (link->asks) return run.array < agent->array_count ? run.array : agent->array_count;
    return run.array < link->manifest.count ? link->manifest.own_index[run.array] : agent->array_count;
}

/* *size receives the bytes of the runs with their values. */
static st_status check_runs(const st_agent *agent, const st_link *link, const st_message *message, size_t *size) {
    int is_good = message->extension.entries <= agent->array_count;
    *size = 0;
    for (size_t i = 0; i < message->extension.entries && is_good; i++) {
        const st_run run = st_run_at(message->payload, i);
        const size_t index = own_index(agent, link, run);
        is_good =
            index < agent->array_count && agent->arrays[index].is_loaded && (uint64_t)run.first + run.count <= agent->arrays[index].count;
        *size += sizeof run + st_run_bytes(run);
    }
    return is_good ? ST_OK : st_fail(ST_E_FORMAT, "a message of agent %llu is damaged", (unsigned long long)link->id);
}

/* Applies the values of a response, or those of a request that is a copy. */
static void apply_values(st_agent *agent, st_link *link, const st_message *message) {
    const int is_copy = message->extension.mode == ST_COPY;
    if (is_copy ? !st_lineage_accepts_piece(agent, link) : agent->options.joins) return;
    if (!is_copy && message->extension.entries > 0) st_lineage_merge(agent, link);
    const char *numbers = message->payload + message->extension.entries * sizeof(st_run);
    for (size_t i = 0; i < message->extension.entries; i++) {
        const st_run run = st_run_at(message->payload, i);
        const span at = span_of(agent, link, own_index(agent, link, run), run);
        if (is_copy)
            copy_values(&at, numbers);
        else
            move_back(agent, &at, numbers);
        numbers += st_run_bytes(run);
    }
    link->round.copied += (size_t)is_copy;
}

/* Fills a piece's response with moves, or with values for an agent that is joining. */
static st_status respond(st_agent *agent, st_link *link, const st_message *message, size_t size, st_piece *piece) {
    if (size != piece->capacity) {
        char *response = st_allocate(&agent->resources->host, size);
        if (response == NULL) return st_fail(ST_E_MEMORY, "no memory for the link to agent %llu", (unsigned long long)link->id);
        st_release(&agent->resources->host, piece->response, piece->capacity);
        piece->response = response;
        piece->capacity = size;
    }
    const double fraction = 1 / (1 + st_agent_leaning(agent) + st_agent_degree(agent, &message->header));
    if (piece->mode == ST_MOVE) st_lineage_merge(agent, link);
    piece->runs = message->extension.entries;
    piece->size = piece->runs * sizeof(st_run);
    memcpy(piece->response, message->payload, piece->size);
    for (size_t i = 0; i < piece->runs; i++) {
        const st_run run = st_run_at(message->payload, i);
        const span at = span_of(agent, link, own_index(agent, link, run), run);
        char *const numbers = piece->response + piece->size;
        if (piece->mode == ST_COPY)
            write_values(agent, &at, numbers);
        else
            piece->residual = fmax(piece->residual, move_toward(agent, &at, message->payload + piece->size, fraction, numbers));
        piece->size += st_run_bytes(run);
    }
    return ST_OK;
}

static st_status serve_piece(st_agent *agent, st_link *link, const st_message *message, st_piece *piece) {
    const uint32_t mode = message->extension.mode;
    const int has_values = !agent->options.joins;
    size_t size;
    st_status status = check_runs(agent, link, message, &size);
    if (status != ST_OK) return status;
    piece->mode = mode == ST_FETCH && has_values ? ST_COPY : ST_MOVE;
    piece->residual = mode == ST_MOVE && has_values ? 0 : (double)INFINITY;
    piece->runs = 0;
    piece->size = 0;
    if (mode == ST_COPY)
        apply_values(agent, link, message);
    else if (has_values && size > 0)
        status = respond(agent, link, message, size, piece);
    if (status == ST_OK) finish_piece(agent, link, piece->residual);
    return status;
}

st_status st_round_read_request(st_agent *agent, st_link *link, const st_message *message) {
    st_round *round = &link->round;
    const uint64_t number = message->header.question;
    st_status status = ST_OK;
    if (number == link->exchanges + 1 && number != round->number) status = begin_round(agent, link, message->extension.pieces);
    if (status != ST_OK || number != round->number || message->extension.pieces != round->count) return status;
    st_piece *piece = &round->pieces[message->extension.piece];
    if (piece->state == UNSENT) status = serve_piece(agent, link, message, piece);
    if (status != ST_OK) return status;
    piece->state = OWED;
    if (message->extension.piece < round->next) round->next = message->extension.piece;
    if (round->finished == round->count) st_link_hear_calm(agent, link, &message->header);
    return ST_OK;
}

st_status st_round_read_response(st_agent *agent, st_link *link, const st_message *message) {
    st_round *round = &link->round;
    if (message->header.question != round->number || message->extension.pieces != round->count) return ST_OK;
    st_piece *piece = &round->pieces[message->extension.piece];
    if (piece->state == DONE) return ST_OK;
    size_t size;
    const st_status status = check_runs(agent, link, message, &size);
    if (status != ST_OK) return status;
    apply_values(agent, link, message);
    piece->state = DONE;
    finish_piece(agent, link, message->header.residual);
    if (round->finished == round->count)
        st_link_hear_calm(agent, link, &message->header);
    else if (message->extension.piece == round->last_sent)
        st_round_resend(link);
    return ST_OK;
}
