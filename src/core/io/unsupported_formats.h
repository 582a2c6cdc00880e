/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unsupported_formats.h - recognizes unsupported table and array formats by their magic bytes. */
#ifndef ST_IO_UNSUPPORTED_FORMATS_H
#define ST_IO_UNSUPPORTED_FORMATS_H

#include <stddef.h>

#include "spiraltorch/status.h"

/* Returns ST_E_FORMAT if bytes[0, count), the start of file `name`, match such a format. The message gives a command that converts it. */
st_status st_refuse_foreign(const char *name, const unsigned char *bytes, size_t count);

/* The same for a zip-based format, given the name of one member. */
st_status st_refuse_foreign_archive(const char *name, const char *member);

/* The same for a tar archive, whose magic bytes are at offset 257. */
st_status st_refuse_tar(const char *name, const char *text, size_t length);

/* What the first line of a text looks like. Any of these may also parse as delimited text. */
enum { ST_RECORDS_TABLE = 0, ST_RECORDS_JSON_LINES, ST_RECORDS_JSON, ST_RECORDS_LOGFMT };
int st_records_kind(const char *text, size_t length);

/* Returns the error for a JSON document that is not JSON Lines. */
st_status st_refuse_json(const char *name);

#endif
