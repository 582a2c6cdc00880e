/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* output_formats.h - the output formats behind text_output.c. Functions print errors, and return an exit status or ST_CLI_OK. */
#ifndef ST_CLI_TEXT_OUTPUT_FORMATS_H
#define ST_CLI_TEXT_OUTPUT_FORMATS_H

#include "text/text_output.h"

enum { ST_TEXT_AS_LINES, ST_TEXT_AS_TABLE, ST_TEXT_AS_RECORDS, ST_TEXT_AS_JSON, ST_TEXT_AS_FILES };

/* The formats ST_TEXT_AS_LINES, ST_TEXT_AS_TABLE and ST_TEXT_AS_RECORDS, implemented in text_print.c. */
int st_text_print_piece(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count);
int st_text_print_header(st_text_out *out);
int st_text_print_names(st_text_out *out); /* prints the header line once, if requested */

/* JSON: text_json.c. */
void st_text_json_start(st_text_out *out);
int st_text_json_piece(st_text_out *out, const st_entries *list, const int64_t *order, int64_t count);
void st_text_json_row(st_text_out *out, const char *group);
int st_text_json_finish(st_text_out *out);

/* Files: text_npy.c. */
int st_text_files_piece(st_text_out *out, const st_entries *list, const int64_t *order, int64_t count);
int st_text_files_finish(st_text_out *out);

/* Reports that buffered output could not be written or read back. */
int st_text_spill_failed(const st_text_out *out);

#endif
