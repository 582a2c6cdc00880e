/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* show.c - see show.h. */
#include "show.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

void show_failure(st_status status, const char *call) {
    if (status != ST_OK) printf("FAILED %s: %s, %s\n", call, st_status_name(status), st_last_message());
}

void show_refusal(st_status status, const char *call) { printf("%.*s: %s\n", (int)strcspn(call, "("), call, st_status_name(status)); }

void show_double(const char *name, const double *numbers, int64_t count) {
    printf("%s:", name);
    for (int64_t i = 0; i < count; i++) printf(" %.5g", fabs(numbers[i]) < 1e-12 ? 0.0 : numbers[i]);
    printf("\n");
}

void show_float(const char *name, const float *numbers, int64_t count) {
    printf("%s:", name);
    for (int64_t i = 0; i < count; i++) printf(" %.5g", fabsf(numbers[i]) < 1e-6f ? 0.0 : (double)numbers[i]);
    printf("\n");
}

void show_int(const char *name, const int64_t *numbers, int64_t count) {
    printf("%s:", name);
    for (int64_t i = 0; i < count; i++) printf(" %lld", (long long)numbers[i]);
    printf("\n");
}

void show_one(const char *name, double number) { show_double(name, &number, 1); }

void show_text(const char *name, const char *text) { printf("%s: %s\n", name, text == NULL ? "NULL" : text); }
