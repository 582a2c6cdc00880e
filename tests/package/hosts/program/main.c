/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* main.c - goes through all subjects. */
#include <stdio.h>

#include "show.h"

int main(void) {
    static const struct {
        const char *name;
        void (*use)(void);
    } subjects[] = {{"values", use_values},     {"selections", use_selections},
                    {"streams", use_streams},   {"own device", use_own_device},
                    {"arrays", use_arrays},     {"tables", use_tables},
                    {"rules", use_rules},       {"tuning", use_tuning},
                    {"geometry", use_geometry}, {"tensors", use_tensors},
                    {"patches", use_patches},   {"learning", use_learning},
                    {"pure", use_pure},         {"wgpu", use_wgpu}};
    for (size_t i = 0; i < sizeof subjects / sizeof *subjects; i++) {
        printf("== %s\n", subjects[i].name);
        subjects[i].use();
        fflush(stdout);
    }
    return 0;
}
