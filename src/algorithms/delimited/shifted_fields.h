/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * shifted_fields.h - detects lines whose fields are shifted relative to the other lines, so that a position selects the wrong field:
 *
 *     usual line             shifted line                     cause
 *     "curl/8" 0.3           "Wget/1.21 (linux)" 0.3          a quoted string with more words, in whitespace-delimited text
 *     192.0.2.1 200          192.0.2.1, 198.51.100.7 200      a list of forwarded addresses
 *     Ely,900,               York,1,200,                      an extra or a missing delimiter
 *     Ely 9 east             New York 7 east                  a cell of several words, in a row that is not aligned
 */
#ifndef ST_DELIMITED_SHIFTED_FIELDS_H
#define ST_DELIMITED_SHIFTED_FIELDS_H

#include "delimited/first_lines.h"

/*
 * Returns the number of word breaks inside quotes between the start of `record` and `cell`. For the cell 0.3 in "GET / HTTP/1.1" 0.3, that
 * is 2. Sets *quotes to the number of unescaped quotes before the cell.
 */
int32_t st_count_quoted_spaces(const char *record, const char *cell, int32_t *quotes);

/*
 * Returns how many extra words comma-separated lists of IP addresses add to a record, up to and including the word at `position`. The list
 * "192.0.2.1, 198.51.100.7" adds one.
 */
int32_t st_count_listed_addresses(const char *record, size_t length, int64_t position);

/* Returns a mask in which bit i is set if word i of the record is a number or a missing value. Only the first 64 words are checked. */
uint64_t st_find_number_words(const st_cell_rules *rules, const char *record, size_t length);

/* Whether a record lacks a number at a word position where the usual rows have one, according to dialect->number_words. */
int st_has_text_for_number(const st_dialect *dialect, const char *record, size_t length);

/*
 * Whether a row fits the alignment only by chance, and so should be split into words. All of the following must hold:
 * - Its words fit the header: there is one for each name, with numbers where the usual rows have them.
 * - It has no padding at all, or the alignment would leave padding inside a cell other than the last.
 * - is_ranked is set, meaning that the caller is after the ranked cell, or the alignment would put text into a numeric column. This is
 *   required because properly aligned text cells can meet the first two conditions.
 */
int st_is_loose_row(const st_dialect *dialect, const st_alignment *alignment, const char *record, size_t length, int is_ranked);

/* Whether a row of an aligned table is misaligned, and splitting it into words may select the wrong cell for the ranked column. */
int st_is_row_misplaced(const st_dialect *dialect, const char *record, size_t length);

/*
 * Adds a note if a selected column is shifted in some of the first lines. If not, but later lines could be shifted, adds the relevant doubt
 * to dialect->watched, so that the reader checks them.
 */
void st_shifted_fields_note(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

#endif
