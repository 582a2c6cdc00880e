/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* consensus_inputs.c - constant-folds the rule programs, and collects the backend's candidate values. */
#include "plan/consensus_inputs.h"

#include <string.h>

#include "device/choice_fields.h"

st_status st_scene_prepare(struct scene *scene, st_decision *decision) {
    st_spiralk_facts facts = {.struct_size = sizeof facts};
    char key[256], learned_key[256];
    const int32_t form = st_form_of(scene->request, scene->sources->has_lengths);
    st_status status = st_device_key(scene->device, scene->caps, scene->sources->identity, key);
    if (status != ST_OK) return status;
    memcpy(learned_key, key, sizeof key);
    st_append_programs(learned_key, scene->sources->rules->programs_hash);
    st_append_form(learned_key, sizeof learned_key, form);
    st_append_form(key, sizeof key, form);
    status = st_spiralk_facts_of(scene->request, scene->caps, key, &facts);
    if (status != ST_OK) return status;
    int32_t first = scene->text_count;
    for (int32_t i = scene->text_count - 1; i >= 0; i--) {
        const st_rule_text *text = scene->texts[i];
        const size_t bytes = st_prepare_bytes(text->program);
        facts.device = text == scene->learned ? learned_key : key;
        if (st_prepare(text->program, &facts, scene->rest, scene->rest_bytes, &scene->work, &scene->prepared[first - 1]) == ST_OK)
            scene->texts[--first] = text;
        else
            st_note(decision, "rules ignored: %s: %s", text->name, st_last_message());
        scene->rest += bytes;
        scene->rest_bytes -= bytes;
    }
    const int32_t kept = scene->text_count - first;
    memmove(scene->texts, scene->texts + first, (size_t)kept * sizeof(const st_rule_text *));
    memmove(scene->prepared, scene->prepared + first, (size_t)kept * sizeof scene->prepared[0]);
    scene->text_count = kept;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        for (int32_t i = 0; i < kept; i++)
            if (scene->prepared[i].hard[field].line != 0) {
                scene->hard_fields |= 1u << field;
                scene->hard_text[field] = i;
            }
    return ST_OK;
}

/*
 * Returns a bit mask of the fields for which the search also needs the values of the backend's candidates. Normally, the best value of a
 * field is the default or one that a rule favors. Another value can win only if a rule's condition reads the field, or if a rule penalizes
 * one of its values. Listing the candidates takes longer than all the rest of planning, so it is skipped if the mask is 0.
 */
static uint32_t fields_to_vary(const struct scene *scene) {
    uint32_t fields = 0;
    for (int32_t i = 0; i < scene->text_count; i++)
        for (int32_t r = 0; r < scene->prepared[i].rule_count; r++) {
            const st_rule *rule = &scene->prepared[i].rules[r];
            fields |= rule->reads | (rule->field >= 0 && rule->weight < 0 ? 1u << rule->field : 0);
        }
    return fields & ~scene->hard_fields;
}

void st_scene_gather_values(struct scene *scene, st_soft_problem *problem, st_decision *decision) {
    const st_backend *backend = &scene->device->backend;
    const uint32_t fields = fields_to_vary(scene);
    if (fields == 0) return;
    int32_t count = backend->candidates(backend->self, scene->request, scene->caps, scene->candidates, ST_BACKEND_CANDIDATES);
    if (count > ST_BACKEND_CANDIDATES) {
        st_note(decision, "rules choose among the values of %s's first %d candidates; it has %d", scene->device->info.backend,
                ST_BACKEND_CANDIDATES, count);
        count = ST_BACKEND_CANDIDATES;
    }
    scene->candidate_count = count;
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        int32_t *values = scene->values[field], distinct = 0;
        if (!(fields >> field & 1)) continue;
        for (int32_t i = 0; i < count; i++) {
            const int32_t value = st_choice_get(&scene->candidates[i], field);
            int known = 0;
            for (int32_t j = 0; j < distinct; j++) known |= values[j] == value;
            if (known) continue;
            if (distinct == ST_SOFT_VALUES) {
                st_note(decision, "rules choose among the first %d values of %s that %s's candidates have", distinct,
                        st_choice_field_at(field)->name, scene->device->info.backend);
                break;
            }
            values[distinct++] = value;
        }
        problem->values[field] = values;
        problem->value_counts[field] = distinct;
    }
}
