/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* total_rows.c - see total_rows.h. */
#include "delimited/total_rows.h"

#include <string.h>
#include <strings.h>

#include "delimited/cells.h"

static int is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (unsigned char)c >= 0x80; }

static int continues_name(char c) { return st_is_digit(c) || st_is_one_of(c, "./\\_=@"); }

/* Whether the text after a word continues its name. A period may also end the word, or begin a row of dots. */
static int has_suffix(const char *text, size_t length) {
    if (length == 0) return 0;
    if (text[0] != '.') return continues_name(text[0]);
    return length > 1 && (is_letter(text[1]) || st_is_digit(text[1]));
}

static int is_total(const char *word, size_t length) {
    static const char *const words[] = {"total", "totals", "subtotal", "sum", "summe", "gesamt", "totale", "somme"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strlen(words[i]) == length && strncasecmp(words[i], word, length) == 0) return 1;
    return 0;
}

int st_is_total_label(const char *text, size_t length) {
    int has_total = 0;
    for (size_t at = 0; at < length; at++) {
        const size_t start = at;
        while (at < length && is_letter(text[at])) at++;
        if (at - start < 3) continue;

        const int is_in_name = (start > 0 && continues_name(text[start - 1])) || has_suffix(text + at, length - at);
        /* Grand may precede Total, but alone it is the name of a place. */
        const int is_grand = at - start == 5 && strncasecmp(text + start, "grand", 5) == 0;
        if (!is_in_name && is_total(text + start, at - start))
            has_total = 1;
        else if (at - start > 3 && !is_grand)
            return 0;
    }
    return has_total;
}

int st_is_total_row(const char *record, size_t length) {
    size_t at = 0;
    while (at < length && !st_is_digit(record[at])) at++;
    return at < length && st_is_total_label(record, length);
}
