/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* percentages.c - parses percentages, and catches fractions given by mistake. */
#include "support/percentages.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "spiraltorch/number.h"
#include "support/options.h"

static const struct {
    const char *word;
    double percent;
} words[] = {{"median", 50}, {"min", 0}, {"minimum", 0}, {"max", 100}, {"maximum", 100}};

static void cut_end(char *item, const char *end) {
    const size_t length = strlen(item), tail = strlen(end);
    if (length > tail && strcmp(item + length - tail, end) == 0) item[length - tail] = 0;
}

/*
 * Parses one trimmed item into *percent, and may shorten `item`. Returns 0 if it is not a number. Sets *is_sure if the item is explicitly a
 * percentage, as "95%", "p95", "95th" and "median" are. A bare "0.95" might be meant as a fraction.
 */
static int read_item(char *item, double *percent, int *is_sure) {
    static const char *const ends[] = {"%", "st", "nd", "rd", "th"};
    const size_t length = strlen(item);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(item, words[i].word) != 0) continue;
        *percent = words[i].percent;
        *is_sure = 1;
        return 1;
    }
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) cut_end(item, ends[i]);
    char *digits = item + (item[0] == 'p' || item[0] == 'P');
    *is_sure = digits != item || strlen(item) != length;
    return (isdigit((unsigned char)digits[0]) || digits[0] == '.' || digits[0] == '-') &&
           st_parse_element(digits, ST_F64, percent) == ST_OK;
}

int st_percentage_parse(const char *text, double *percent) {
    char item[64];
    int is_sure = 0;
    if (snprintf(item, sizeof item, "%s", text) >= (int)sizeof item) return 0;
    return read_item(item, percent, &is_sure) && is_sure;
}

int st_percentage_check(const char *command, const char *option, const char *text, double percent) {
    if (percent >= 0 && percent <= 100) return ST_CLI_OK;
    return st_cli_usage(command, "%s: %s is outside of 0 to 100%s", option, text,
                        percent > 100 && percent < 1000 ? "; 99.9 needs its decimal point" : "");
}

int st_percentages_read(const char *command, const char *text, int32_t max_count, double *percents, int32_t *count) {
    const char *fraction = NULL; /* the first item that may be a fraction given by mistake, such as 0.95 for 95 */
    char shown[64];
    int is_sure = 0;
    *count = 0;
    for (const char *at = text; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL) {
        char item[64];
        int is_percent = 0;
        at += strspn(at, " ");
        size_t length = strcspn(at, ",");
        while (length > 0 && at[length - 1] == ' ') length--;
        if (length >= sizeof item) length = sizeof item - 1;
        memcpy(item, at, length);
        item[length] = 0;
        memcpy(shown, item, sizeof item);
        if (*count == max_count) return st_cli_usage(command, "-p: names more than %d percentages", (int)max_count);
        double *percent = &percents[*count];
        if (length == 0)
            return st_cli_usage(command, "-p: '%s' has an empty item; give percentages from 0 to 100, as in -p 50,95,99", text);
        if (!read_item(item, percent, &is_percent))
            return st_cli_usage(command, "-p: '%s' is not a percentage; give numbers from 0 to 100, as in -p 50,95,99", shown);
        const int status = st_percentage_check(command, "-p", shown, *percent);
        if (status != ST_CLI_OK) return status;
        if (*percent > 0 && *percent < 1 && !is_percent && !fraction) fraction = at;
        is_sure |= is_percent || *percent > 1;
        ++*count;
    }
    if (!fraction || is_sure) return ST_CLI_OK;
    double percent = 0;
    char item[64] = "", better[32];
    size_t length = strcspn(fraction, ", ");
    if (length >= sizeof item) length = sizeof item - 1;
    memcpy(item, fraction, length);
    item[length] = 0;
    (void)st_parse_element(item, ST_F64, &percent);
    /* Multiply by 100 and round to 8 decimals. Otherwise 0.07 would be suggested as 7.000000000000001. */
    percent = (double)(int64_t)(percent * 1e10 + 0.5) / 1e8;
    st_format_element(ST_F64, &percent, better);
    return st_cli_usage(command, "-p: takes percentages, and %s looks like a fraction; write %s, or %s%% if that is meant", item, better,
                        item);
}
