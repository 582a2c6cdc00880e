/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rules.c - programs of SpiralK: compiled, evaluated and laid out. */
#include <stdlib.h>
#include <string.h>

#include "show.h"

static void evaluate(const st_spiralk *program, const st_spiralk_facts *facts) {
    st_spiralk_soft soft[4];
    int32_t count = 0;
    const uint64_t bytes = st_spiralk_workspace(program);
    void *workspace = malloc((size_t)bytes + 1);
    st_spiralk_hard *hard = calloc((size_t)st_choice_field_count(), sizeof *hard);
    MUST(st_spiralk_evaluate(program, facts, workspace, bytes, hard, soft, 4, &count));
    for (int32_t i = 0; i < st_choice_field_count(); i++)
        if (hard[i].line > 0) show_int(st_choice_field_at(i)->name, (int64_t[]){hard[i].value, hard[i].line}, 2);
    for (int32_t i = 0; i < count; i++) show_double("soft", (double[]){soft[i].field, soft[i].value, soft[i].weight, soft[i].line}, 4);
    free(workspace);
    free(hard);
}

void use_rules(void) {
    static const char rules[] = "tile:sel(c>1000,2048,512)\nsoft(mk,2,0.25,sg&&device(\"cuda\"))";
    st_spiralk *program = NULL;
    st_spiralk_error error = {.struct_size = sizeof error};
    st_spiralk_counts counts = {.struct_size = sizeof counts};
    st_spiralk_facts facts = {.struct_size = sizeof facts};
    st_rank_request request;
    char identity[256], out[256] = "";
    uint64_t length = 0;
    REFUSED(st_spiralk_compile(NULL, "tiel: 5", 7, &program, &error));
    show_text("meant", error.suggestion);
    MUST(st_spiralk_compile(NULL, rules, strlen(rules), &program, NULL));
    MUST(st_spiralk_count(program, &counts));
    show_int("statements", (int64_t[]){counts.hard, counts.soft, counts.penalties}, 3);
    const st_device_info info = {
        .struct_size = sizeof info, .backend = "cuda", .name = "NVIDIA H200", .driver = "550.54", .caps = st_caps_cuda(32, 1024)};
    MUST(st_spiralk_identity(&info, identity));
    show_text("identity", identity);
    st_rank_request_init(&request, ST_TOPK, 8, 5000, 10);
    MUST(st_spiralk_facts_of(&request, &info.caps, identity, &facts));
    show_double("facts", (double[]){facts.r, facts.c, facts.k, facts.sg, facts.eb, facts.cuda, facts.topk, facts.is_float}, 8);
    evaluate(program, &facts);
    st_spiralk_free(program);
    MUST(st_spiralk_format(NULL, rules, strlen(rules), out, sizeof out - 1, &length, NULL));
    show_text("laid out", out);
}
