/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* delimited.c - the delimited-text reader: returns a column's numbers in blocks, and the text of their records. */
#include "spiraltorch/delimited.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/processor.h"
#include "base/show_text.h"
#include "base/struct_size.h"
#include "base/utf8.h"
#include "delimited/arguments.h"
#include "delimited/chunk_keys.h"
#include "delimited/chunk_reader.h"
#include "delimited/delimited_internal.h"
#include "delimited/field_text.h"
#include "delimited/log_chunk.h"
#include "delimited/name_encodings.h"
#include "delimited/scalar_records.h"
#include "delimited/total_rows.h"
#include "delimited/unit_affixes.h"
#include "io/open_data.h"
#include "io/unsupported_formats.h"
#include "spiraltorch/keys.h"

/* The longest record that options.line_limit can allow. Offsets in a chunk have 32 bits, and its text grows by doubling. */
enum { MAX_LINE_LIMIT = 1 << 30 };

/* The longest record in bytes if options.line_limit is 0. */
enum { DEFAULT_LINE_LIMIT = 64 << 20 };

/* A larger number of threads is replaced by the number of processors. */
enum { MAX_THREADS = 4096 };

/* A total that is not the last row is in a short table, so it is looked for only among this many records. */
enum { RECORDS_WITH_TOTALS = 100 };

struct st_delimited {
    st_host host;
    st_source source;
    st_dialect dialect;
    st_column_name names[ST_DIALECT_COLUMNS];
    st_log log;
    st_record_rules rules;
    st_chunk_reader chunks;
    const char *name_pointers[ST_DIALECT_COLUMNS];
    const char *line_end;
    char unit[ST_NEXT_UNIT_BYTES];
    int is_json_document, is_part;
    void *path, *comment, *null, *time_format, *header, *header_lines;
    size_t path_capacity, comment_capacity, null_capacity, time_format_capacity, header_capacity, header_lines_capacity;
    st_text_buffer copy;
    int64_t first_record;
    int64_t first_offset, first_line; /* the byte offset and the line number of the first record after the header */

    const st_text_chunk *chunk; /* the chunk that holds the current block's numbers; NULL if there is no current block */
    int64_t line;               /* the line number at which the next chunk begins */
    int64_t records, missing, unread, first_unread, beyond, repeated_headers, totals;
    int64_t numbers;    /* returned so far; counted only in a series whose empty lines are errors */
    double largest;     /* the largest magnitude so far in the first RECORDS_WITH_TOTALS records */
    int is_cut_counted; /* a last line that ends inside quotes has already been counted as a missing record */
    int64_t non_records, first_non_record, without_key;
    st_log_set seen; /* the requested fields of a log that have occurred in a record, or were already reported as absent */
    int is_cut_noted;
    st_unit_counts units;
    char late_note[ST_DOUBT_COUNT * ST_DOUBT_NOTE_BYTES];
    st_status failed;
    char message[ST_MESSAGE_BYTES];
};

static st_status copy_text(st_delimited *reader, void **copy, size_t *capacity, const char *text, size_t length) {
    const st_status status = st_grow(&reader->host, copy, capacity, length + 1);
    if (status != ST_OK) return status;

    memcpy(*copy, text, length);
    ((char *)*copy)[length] = '\0';
    return ST_OK;
}

static const char *find_line_end(const st_dialect *dialect, const char *text, size_t length) {
    const char *end = memchr(text, dialect->line_end, length);
    if (dialect->line_end == '\r') return "\r";
    return end != NULL && end > text && end[-1] == '\r' ? "\r\n" : "\n";
}

/*
 * Reports an error in the first lines, text[mark, end): a NUL byte, or an overlong line if `is_long` is set. If there is neither, returns
 * `status`, the result of dialect detection. `mark` is the length of the byte-order marks.
 */
static st_status check_first_lines(st_delimited *reader, size_t mark, size_t end, int is_long, st_status status) {
    st_text_chunk *chunk = &reader->chunks.slot[0].chunk;
    const char *text = chunk->text;
    const char *nul = end > mark ? memchr(text + mark, '\0', end - mark) : NULL;
    chunk->start = chunk->next = mark;

    if (nul != NULL) {
        chunk->error = ST_CHUNK_ERROR_NUL;
        chunk->error_at = (size_t)(nul - text);
    } else if (is_long) {
        status = st_text_chunk_find_records(chunk, &reader->rules);
        if (status == ST_OK) status = st_text_chunk_reject_long(chunk, &reader->rules);
        if (status != ST_OK) return status;
    } else {
        return status;
    }

    return st_text_chunk_fail(chunk, &reader->rules, reader->source.name, reader->line);
}

/* Sets the two names of the column's unit: reader->unit, as the cells spell it, and dialect->column_unit, for display. */
static void name_units(st_delimited *reader) {
    st_dialect *dialect = &reader->dialect;
    st_measure_name(dialect->cells.measure, reader->unit);
    const char *const unit = dialect->cells.cells == ST_CELLS_DURATIONS ? "s" : reader->unit;
    if (*unit != '\0') st_show_name(dialect->column_unit, sizeof dialect->column_unit, unit, strlen(unit));
    if (dialect->is_unit_implied) memcpy(reader->unit, dialect->next_unit, sizeof reader->unit);
}

/*
 * Saves the lines above the first record, so that repetitions of them can be skipped. A long preamble before the header is not saved.
 * `text` is the start of the file.
 */
static st_status keep_header_lines(st_delimited *reader, const char *text) {
    enum { LONGEST_PREAMBLE = 4096 }; /* bytes */
    const st_dialect *dialect = &reader->dialect;
    st_record_rules *rules = &reader->rules;

    /* Outside a series, these two modes treat a repeated header like any other line without a number. */
    if (!rules->is_series && (rules->rejects_missing || rules->skips_unread)) return ST_OK;

    const size_t start = dialect->header > LONGEST_PREAMBLE ? dialect->header : 0;
    const st_status status = copy_text(reader, &reader->header_lines, &reader->header_lines_capacity, text + start, dialect->first - start);
    rules->header_lines = reader->header_lines;
    rules->header_lines_length = status == ST_OK ? dialect->first - start : 0;
    return status;
}

/*
 * Returns how many bytes of the chunk to pass to dialect detection. The text is truncated in the first line that is unfinished or exceeds
 * `limit`, so that only the start of that line is passed. Detection could not use such a line, but would split all of it for each candidate
 * delimiter. The first line starts at `mark`, after the byte-order marks.
 */
static size_t length_to_detect(const st_text_chunk *chunk, size_t mark, size_t limit, int64_t skipped_lines) {
    const char *const text = chunk->text; /* NUL-terminated, as strcspn requires */
    for (size_t start = mark; start + ST_CHUNK_BYTES < chunk->length;) {
        const size_t length = strcspn(text + start, "\r\n");
        const size_t end = start + length;
        const int is_unfinished = end == chunk->length && !chunk->is_last;
        if (is_unfinished || (length > limit && length > ST_CHUNK_BYTES && skipped_lines <= 0)) return start + ST_CHUNK_BYTES;

        /* Lines that options.skip_lines skips may be of any length. CR LF counts as one line break. */
        skipped_lines -= text[end] == '\n' || (text[end] == '\r' && text[end + 1] != '\n');
        start = end + 1;
    }
    return chunk->length;
}

/*
 * Drops the leading lines of the chunk that hold no record: those of *skip_lines, empty ones and comments. Advances reader->line past them.
 * The last one stays, so that a nonzero *skip_lines, which tells detection where the table starts, can stay nonzero.
 */
static void drop_skipped_lines(st_delimited *reader, st_text_chunk *chunk, size_t mark, const char *comment, int64_t *skip_lines) {
    const st_dialect lines = {.line_end = reader->dialect.line_end, .comment = comment};
    char *const bytes = chunk->text;
    st_plain_text text = {.text = bytes, .length = chunk->length, .next = mark};
    while (text.length > mark && bytes[text.length - 1] != lines.line_end) text.length--;
    while (text.line < *skip_lines && st_plain_skip_line(&lines, &text)) continue;
    st_plain_skip_empty(&lines, &text);
    if (text.line < 2) return;

    size_t kept = text.next - 1;
    while (bytes[kept - 1] != lines.line_end) kept--;
    memmove(bytes, bytes + kept, chunk->length - kept);
    chunk->length -= kept;
    chunk->offset += (int64_t)kept;
    reader->line += text.line - 1;
    if (*skip_lines > 0) *skip_lines = *skip_lines > text.line ? *skip_lines - (text.line - 1) : 1;
}

/*
 * Reads more and more text until the dialect can be detected, and then sets the reader up for it. The text stays in the first chunk, so
 * that it need not be read again.
 */
static st_status read_first(st_delimited *reader, st_delimited_options *options) {
    st_text_chunk *chunk = &reader->chunks.slot[0].chunk;
    const st_dialect *dialect = &reader->dialect;

    reader->line = 1;
    for (size_t wanted = ST_CHUNK_BYTES;; wanted = st_max(wanted, 2 * chunk->length)) {
        st_status status = st_text_chunk_fill(chunk, &reader->rules, &reader->source, wanted);
        if (status != ST_OK) return status;

        const char *text = chunk->text;
        if ((status = st_refuse_tar(reader->source.name, text, chunk->length)) != ST_OK) return status;
        reader->is_json_document = st_records_kind(text, chunk->length) == ST_RECORDS_JSON;

        const size_t mark = st_utf8_marks_length(text, chunk->length);
        const size_t length = length_to_detect(chunk, mark, reader->rules.limit, options->skip_lines);
        const int is_whole = chunk->is_last && length == chunk->length;
        status = st_log_or_dialect_find(options, reader->source.name, text + mark, length - mark, is_whole, reader->line, reader->names,
                                        &reader->dialect, &reader->log);
        reader->is_json_document &= dialect->format == ST_TEXT_FORMAT_TABLE;

        /* ST_E_STATE means that detection needs more text. */
        if (status == ST_E_STATE && chunk->length >= ST_MAX_READ_AHEAD && !chunk->is_last)
            drop_skipped_lines(reader, chunk, mark, options->comment, &options->skip_lines);
        const int is_long = status == ST_E_STATE ? chunk->length > reader->rules.limit : dialect->header_length > reader->rules.limit;
        if (status == ST_E_STATE && !is_long && !chunk->is_last) continue;
        /* Drop the text that detection did not see, so that the error names the line at which it was truncated. */
        if (status == ST_E_STATE && length < chunk->length) {
            chunk->length = length;
            chunk->is_last = 0;
        }

        const size_t first = status == ST_OK ? mark + dialect->first : chunk->length;
        status = check_first_lines(reader, mark, first, is_long, status);
        if (status != ST_OK) return status;
        chunk->next = first;
        break;
    }

    reader->first_offset = reader->chunks.offset = chunk->offset + (int64_t)chunk->next;
    reader->first_line = reader->line = dialect->first_line;
    reader->first_record = reader->records = options->first_record;
    reader->line_end = find_line_end(dialect, (const char *)chunk->text, chunk->length);
    reader->rules.watched = dialect->watched | (options->bucket != NULL ? ST_DOUBTS_OF_KEYS : 0);
    if (dialect->format != ST_TEXT_FORMAT_TABLE) reader->rules.log = &reader->log;
    name_units(reader);
    for (int i = 0; i < ST_DIALECT_COLUMNS; i++) reader->name_pointers[i] = dialect->names[i];

    if (!dialect->has_header) return ST_OK;

    if (dialect->comment != NULL) reader->rules.comment_length = strlen(dialect->comment);
    const char *const start = (const char *)chunk->text + chunk->next - dialect->first;
    const st_status status = copy_text(reader, &reader->header, &reader->header_capacity, start + dialect->header, dialect->header_length);
    if (dialect->directive_length > 0) reader->rules.directive = reader->header;
    return status == ST_OK ? keep_header_lines(reader, start) : status;
}

static st_status set_rules(st_delimited *reader, const st_delimited_options *options, st_isa isa) {
    st_record_rules *rules = &reader->rules;
    if (options->line_limit < 0)
        return st_fail(ST_E_ARGUMENT, "options.line_limit: %lld; give bytes, or 0 for 64 MiB", (long long)options->line_limit);
    if (options->threads < 0)
        return st_fail(ST_E_ARGUMENT, "options.threads: %d; give a number, or 0 for all processors", options->threads);
    if (options->encoder != NULL && options->by == NULL) return st_fail(ST_E_ARGUMENT, "options.encoder: needs options.by");
    if (options->bucket != NULL && options->by != NULL && options->encoder == NULL)
        return st_fail(ST_E_ARGUMENT, "options.bucket: needs options.encoder, which receives the buckets");

    rules->host = &reader->host;
    rules->encoder = options->encoder;
    rules->dialect = &reader->dialect;
    rules->comment_length = options->comment != NULL ? strlen(options->comment) : 0;
    rules->limit = options->line_limit > MAX_LINE_LIMIT ? MAX_LINE_LIMIT
                   : options->line_limit > 0            ? (size_t)options->line_limit
                                                        : DEFAULT_LINE_LIMIT;
    rules->rejects_missing = options->missing == ST_MISSING_REFUSED;
    rules->skips_unread = options->missing == ST_MISSING_ANY;
    rules->skips_totals = options->skips_totals != 0;
    rules->is_series = options->is_series != 0;
    rules->allows_cut_lines = rules->is_series && !rules->rejects_missing;
    rules->kernels = st_scan_kernels_for(isa);
    return ST_OK;
}

static st_status open_reader(st_delimited *reader, const char *path, st_delimited_options *options, const st_delimited_tuning *tuning) {
    st_status status = set_rules(reader, options, tuning->isa);
    if (status == ST_OK) status = st_source_open_cuttable(&reader->host, path, ST_DATA_TEXT, options->is_cut, &reader->source);
    if (status != ST_OK) return status;

    reader->is_part = options->is_part != 0;

    /* The rules keep pointers to these strings, so they need copies that outlive the call. */
    if (options->comment != NULL) {
        status = copy_text(reader, &reader->comment, &reader->comment_capacity, options->comment, reader->rules.comment_length);
        if (status != ST_OK) return status;
        options->comment = reader->comment;
    }
    if (options->time_format != NULL) {
        status = copy_text(reader, &reader->time_format, &reader->time_format_capacity, options->time_format, strlen(options->time_format));
        if (status != ST_OK) return status;
        options->time_format = reader->time_format;
    }

    if ((status = st_bucket_rules_read(options, &reader->rules.buckets)) != ST_OK) return status;
    reader->chunks.rules = &reader->rules;
    reader->chunks.source = &reader->source;
    reader->chunks.piece_bytes = tuning->piece_bytes;
    reader->chunks.threads = reader->source.seekable ? tuning->threads : 1;
    status = st_chunk_reader_open(&reader->chunks);
    if (status == ST_OK) status = read_first(reader, options);

    for (int i = 0; i < reader->dialect.show_count + reader->dialect.by_count && status == ST_OK; i++)
        if (reader->dialect.columns[i] == ST_COLUMN_FILE)
            status = copy_text(reader, &reader->path, &reader->path_capacity, path, strlen(path));
    reader->rules.path = reader->path;

    if (status != ST_OK || options->null == NULL || options->cells == ST_CELLS_NONE) return status;
    status = copy_text(reader, &reader->null, &reader->null_capacity, options->null, strlen(options->null));
    return status == ST_OK ? st_nulls_read(&reader->dialect, reader->null, &reader->rules.nulls) : status;
}

/* If the input is JSON and failed to parse as a table, replaces the error by one that names the format as the cause. */
static st_status explain(const st_delimited *reader, st_status status) {
    if (status != ST_E_FORMAT && status != ST_E_ARGUMENT) return status;
    if (reader->log.is_unnamed_json) return st_log_ask_for_names(&reader->log, ST_TEXT_FORMAT_JSON_LINES, reader->source.name);
    return reader->is_json_document ? st_refuse_json(reader->source.name) : status;
}

/* Chooses the instruction set and the number of threads as a default context does, from the CPU and the environment variables. */
static st_status choose_tuning(st_delimited_tuning *tuning) {
    const char *disabled = getenv("ST_CPU_DISABLE");
    const char *threads = getenv("ST_NUM_THREADS");

    st_processor processor;
    st_processor_detect(&processor);
    const st_status status = disabled != NULL ? st_processor_disable(&processor, disabled) : ST_OK;
    tuning->isa = st_processor_best(&processor);

    if (tuning->threads == 0 && threads != NULL) tuning->threads = (int32_t)strtol(threads, NULL, 10);
    if (tuning->threads < 1 || tuning->threads > MAX_THREADS) tuning->threads = processor.cpus;
    return status;
}

st_status st_delimited_open_tuned(const st_host *host, const char *path, const st_delimited_options *options,
                                  const st_delimited_tuning *tuning, st_delimited **out) {
    st_host resolved;
    st_delimited_options own = {.struct_size = sizeof own};
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "reader: is NULL; give the address of a st_delimited *");
    *out = NULL;

    st_status status = st_host_resolve(host, &resolved);
    if (status == ST_OK && options != NULL) status = ST_READ_STRUCT(st_delimited_options, &own, options, "options");
    if (status != ST_OK) return status;

    st_delimited *reader = st_allocate_zeroed(&resolved, sizeof *reader);
    if (reader == NULL) return st_fail(ST_E_MEMORY, "no memory for a reader of text");
    reader->host = resolved;
    reader->source.file = -1;

    st_delimited_tuning chosen = {.piece_bytes = ST_CHUNK_BYTES, .threads = own.threads};
    if (tuning == NULL) status = choose_tuning(&chosen);
    if (status == ST_OK) status = open_reader(reader, path, &own, tuning == NULL ? &chosen : tuning);
    if (status != ST_OK) {
        status = explain(reader, status);
        st_delimited_close(reader);
        return status;
    }

    *out = reader;
    return ST_OK;
}

st_status st_delimited_open(const st_host *host, const char *path, const st_delimited_options *options, st_delimited **reader) {
    ST_PLAIN_FLOATS;
    return st_delimited_open_tuned(host, path, options, NULL, reader);
}

st_status st_delimited_get_info(const st_delimited *reader, st_delimited_info *info) {
    if (reader == NULL || info == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", reader == NULL ? "reader" : "info");
    const st_status status = ST_CHECK_SIZE(st_delimited_info, info, "info");
    if (status != ST_OK) return status;

    const st_dialect *dialect = &reader->dialect;
    const st_delimited_info own = {
        .struct_size = sizeof own,
        .delimiter = dialect->delimiter,
        .has_header = dialect->has_header,
        .can_rewind = reader->source.seekable || reader->source.can_restart,
        .show_count = dialect->show_count,
        .by_count = dialect->by_count,
        .column = dialect->column_name,
        .names = reader->name_pointers,
        .header = dialect->has_header ? reader->header : NULL,
        .header_length = (int64_t)dialect->header_length,
        .note = dialect->note,
        .size = reader->source.size,
        .bytes = reader->chunks.offset,
        .records = reader->records,
        .missing = reader->missing,
        .line_end = reader->line_end,
        .fields = dialect->fields,
        .unread = reader->unread,
        .first_unread = reader->first_unread,
        .beyond = reader->beyond,
        .cells = dialect->cells.cells,
        .unit = reader->unit,
        .bare = reader->units.bare,
        .converted = reader->units.converted,
        .millis = reader->units.millis,
        .words = reader->units.words,
        .lone_m = reader->units.lone_m,
        .other_spans = reader->units.other_spans,
        .doubtful_header = dialect->doubtful_header,
        .table_line = dialect->table_line,
        .position = reader->rules.log != NULL || dialect->column < 0 ? 0 : dialect->column + 1 - dialect->outer_bars,
        .repeated_headers = reader->repeated_headers,
        .column_unit = dialect->column_unit,
        .sample_interval = dialect->sample_interval,
        .time_parts = dialect->time_parts,
        .late_note = reader->late_note,
        .format = dialect->format,
        .non_records = reader->non_records,
        .first_non_record = reader->first_non_record,
        .without_key = reader->without_key,
        .totals = reader->totals,
    };

    *info = own;
    return ST_OK;
}

/* ---- blocks ---- */

/* Counts the numbers of the current block that are written as integers but do not fit in 64 bits, and so may have been rounded. */
static int64_t count_beyond(st_delimited *reader) {
    const st_column *column = &reader->chunk->column;
    int64_t count = 0;
    for (int64_t i = 0; column->has_large && i < column->count; i++) {
        if (column->values[i] < 0x1p64 && column->values[i] >= -0x1p63) continue;

        const char *text;
        size_t length;
        size_t digits = 0;
        if (reader->rules.log != NULL) {
            const st_log_value field = st_log_chunk_value(reader->chunk, &reader->rules, i, ST_TEXT_NUMBER);
            text = field.text;
            length = field.length;
        } else {
            st_field_find(reader->chunk, &reader->rules, column->rows[i], ST_TEXT_NUMBER, &text, &length);
        }

        /* A number with a point or an exponent, or an infinity, is not an integer. */
        while (digits < length && strchr(".eEiI", text[digits]) == NULL) digits++;
        count += digits == length;
    }
    return count;
}

/* Appends a note to reader->late_note, preceded by its line number unless `line` is 0. */
static void add_late_note(st_delimited *reader, int64_t line, const char *note) {
    const size_t used = strlen(reader->late_note);
    char where[32] = "";
    if (line > 0) snprintf(where, sizeof where, "line %lld: ", (long long)line);
    snprintf(reader->late_note + used, sizeof reader->late_note - used, "%s%s%s", used > 0 ? "; " : "", where, note);
}

/*
 * Adds a note for each doubt (see doubts.h) that this chunk is the first to raise, and stops watching for those doubts. Changing the shared
 * rules is safe, because no worker thread is running now.
 */
static void note_doubts(st_delimited *reader, const st_text_chunk *chunk) {
    char note[ST_DOUBT_NOTE_BYTES];
    for (st_doubt_set raised = chunk->doubts.set & reader->rules.watched; raised != 0; raised &= raised - 1) {
        const st_doubt doubt = (st_doubt)__builtin_ctz(raised);
        add_late_note(reader, reader->line + st_text_chunk_lines(chunk, &reader->rules, chunk->doubts.offsets[doubt]),
                      st_doubt_describe(doubt, chunk->doubts.examples[doubt], note));
    }

    reader->rules.watched &= ~chunk->doubts.set;
}

static void count_log_lines(st_delimited *reader, const st_text_chunk *chunk) {
    if (reader->non_records == 0 && chunk->log.non_records > 0)
        reader->first_non_record = reader->line + st_text_chunk_lines(chunk, &reader->rules, chunk->log.first_non_record);
    reader->non_records += chunk->log.non_records;
    reader->without_key += chunk->log.without_key;
    reader->seen |= chunk->log.seen;
}

/* Adds a note, once, if the file's last line has no line break and its truncation would change a field that was read. */
static void note_cut_line(st_delimited *reader, const st_text_chunk *chunk) {
    const st_dialect *dialect = &reader->dialect;
    const st_column *column = &chunk->column;

    /* If the last line lost words, positions such as -2 select other fields in it. */
    int is_shifted = 0;
    if (column->count > 0 && chunk->scan.marks[chunk->scan.ends[column->rows[column->count - 1] + 1]] == chunk->length) {
        is_shifted = dialect->column < -1;
        for (int i = 0; i < dialect->show_count + dialect->by_count; i++)
            is_shifted |= dialect->columns[i] < -1 && st_counts_from_end(dialect->columns[i]);
    }

    if (!(chunk->may_be_cut || is_shifted) || reader->is_cut_noted) return;
    reader->is_cut_noted = 1;
    add_late_note(reader, reader->line + chunk->lines - 1,
                  is_shifted ? "has no line break; if it was cut short, positions from the end are other fields there"
                             : "has no line break, so its last value may be cut short");
}

/*
 * At the end of a log, checks that each requested field occurred in some record. If one did not, that is an error, or only a note if the
 * file is one of several.
 */
static st_status check_log_fields(st_delimited *reader) {
    const st_status status =
        st_log_check_fields(&reader->log, &reader->dialect, reader->is_part ? "it" : reader->source.name, reader->seen);
    if (status == ST_OK || !reader->is_part) return status;

    add_late_note(reader, 0, st_last_message());
    reader->seen = reader->log.required;
    return ST_OK;
}

/* In a series that may have no missing samples, only an empty line can leave a gap in the record numbers. */
static st_status reject_empty_lines(st_delimited *reader, const st_text_chunk *chunk) {
    const st_column *column = &chunk->column;
    for (int64_t i = 0; i < column->count; i++) {
        if (column->records[i] == reader->first_record + reader->numbers++) continue;

        const size_t start = (uint32_t)(chunk->scan.marks[chunk->scan.ends[column->rows[i]]] + 1);
        return st_fail(ST_E_FORMAT,
                       "%s, line %lld: follows an empty line, which is a lost sample; fill it in, or interpolate it with --missing skip",
                       reader->source.name, (long long)(reader->line + st_text_chunk_lines(chunk, &reader->rules, start)));
    }
    return ST_OK;
}

static int is_total(const st_delimited *reader, const st_text_chunk *chunk, int64_t at) {
    if (at < 0 || reader->rules.log != NULL) return 0;

    const char *record;
    size_t length;
    st_text_chunk_record(chunk, &reader->rules, chunk->column.rows[at], &record, &length);
    return st_is_total_row(record, length);
}

/* Returns st_delimited_block.largest, and updates reader->largest. */
static int64_t find_largest(st_delimited *reader, const st_column *column) {
    int64_t found = -1;
    for (int64_t at = 0; at < column->count && column->records[at] - reader->first_record < RECORDS_WITH_TOTALS; at++) {
        if (!isgreater(fabs(column->values[at]), reader->largest)) continue;
        reader->largest = fabs(column->values[at]);
        found = at;
    }
    return found;
}

static int has_total_key(const st_delimited *reader, int32_t code) {
    const void *key;
    int64_t size;
    if (st_key_encoder_key(reader->rules.encoder, code, &key, &size) != ST_OK) return 0;

    uint32_t length;
    for (const char *at = key; at < (const char *)key + size; at += sizeof length + length) {
        memcpy(&length, at, sizeof length);
        if (st_is_total_label(at + sizeof length, length)) return 1;
    }
    return 0;
}

/* Reads chunks until one has numbers or the input ends, adds their counts to the totals, and makes the last one the current block. */
static st_status read_block(st_delimited *reader) {
    st_text_chunk *chunk;
    do {
        st_status status = st_chunk_reader_next(&reader->chunks, &chunk);
        if (status != ST_OK) return status;

        /* A chunk numbers its records from 0. */
        for (int64_t i = 0; i < chunk->column.count; i++) chunk->column.records[i] += reader->records;
        if (reader->dialect.counts_empty_lines && reader->rules.rejects_missing) status = reject_empty_lines(reader, chunk);
        if (status != ST_OK) return status;
        if (chunk->error != ST_CHUNK_ERROR_NONE) return st_text_chunk_fail(chunk, &reader->rules, reader->source.name, reader->line);

        reader->records += chunk->column.record_count;
        reader->totals += chunk->totals;
        reader->missing += chunk->missing;
        if (reader->unread == 0 && chunk->unread > 0)
            reader->first_unread = reader->line + st_text_chunk_lines(chunk, &reader->rules, chunk->first_unread);
        reader->unread += chunk->unread;
        reader->repeated_headers += chunk->repeated_headers;
        reader->without_key += chunk->keys.without_time;

        note_doubts(reader, chunk);
        if (reader->rules.log != NULL) count_log_lines(reader, chunk);
        note_cut_line(reader, chunk);
        st_unit_counts_add(&reader->units, &chunk->units);
        reader->line += chunk->lines;
    } while (chunk->column.count == 0 && chunk->scan.end_count > 1);

    /* A last line that was truncated inside quotes is in no chunk, so count it here as a missing record. */
    if (chunk->column.count == 0 && chunk->is_cut_in_quotes && !reader->is_cut_counted) {
        reader->is_cut_counted = 1;
        reader->records++;
        reader->missing++;
    }

    const st_status status = st_chunk_keys_add(chunk, &reader->rules);
    if (status != ST_OK) return status;
    reader->chunk = chunk;
    reader->beyond += count_beyond(reader);
    return chunk->column.count == 0 && reader->rules.log != NULL ? check_log_fields(reader) : ST_OK;
}

st_status st_delimited_next(st_delimited *reader, st_delimited_block *block) {
    ST_PLAIN_FLOATS;
    if (reader == NULL || block == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", reader == NULL ? "reader" : "block");
    st_status status = ST_CHECK_SIZE(st_delimited_block, block, "block");
    if (status != ST_OK) return status;

    /* The caller's block is empty after an error, and every later call repeats that error. */
    st_delimited_block own = {.struct_size = sizeof own, .largest = -1};
    *block = own;
    if (reader->failed != ST_OK) return st_message_set(reader->failed, reader->message);

    reader->chunk = NULL;
    status = explain(reader, read_block(reader));
    if (status != ST_OK) {
        reader->failed = status;
        st_message_copy(reader->message);
        return status;
    }

    const st_text_chunk *chunk = reader->chunk;
    own.count = chunk->column.count;
    own.values = chunk->column.values;
    own.rests = chunk->column.has_rests ? chunk->column.rests : NULL;
    own.records = chunk->column.records;
    own.codes = chunk->keys.codes;
    own.ends_in_total = is_total(reader, chunk, own.count - 1) && own.records[own.count - 1] != reader->first_record;
    own.key_is_total = own.ends_in_total && own.codes != NULL && has_total_key(reader, own.codes[own.count - 1]);
    own.largest = find_largest(reader, &chunk->column);
    own.largest_is_total = is_total(reader, chunk, own.largest);
    own.largest_key_is_total = own.largest_is_total && own.codes != NULL && has_total_key(reader, own.codes[own.largest]);
    *block = own;
    return ST_OK;
}

st_status st_delimited_text(st_delimited *reader, int64_t at, int32_t which, const char **text, int64_t *length) {
    if (reader == NULL || text == NULL || length == NULL) return st_fail(ST_E_ARGUMENT, "reader, text or length: is NULL");
    const st_dialect *dialect = &reader->dialect;
    const st_text_chunk *chunk = reader->chunk;
    if (chunk == NULL || at < 0 || at >= chunk->column.count)
        return st_fail(ST_E_ARGUMENT, "at: %lld is outside the current block", (long long)at);
    if (which < ST_TEXT_NUMBER || which >= dialect->show_count + dialect->by_count)
        return st_fail(ST_E_ARGUMENT, "which: %d; give a column of show or by, or ST_TEXT_*", which);

    size_t bytes;
    const st_status status = st_field_text(chunk, &reader->rules, at, which, &reader->copy, text, &bytes);
    *length = (int64_t)bytes;
    return status;
}

st_status st_delimited_line(const st_delimited *reader, int64_t at, int64_t *line) {
    if (reader == NULL || line == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", reader == NULL ? "reader" : "line");
    const st_text_chunk *chunk = reader->chunk;
    if (chunk == NULL || at < 0 || at >= chunk->column.count)
        return st_fail(ST_E_ARGUMENT, "at: %lld is outside the current block", (long long)at);

    const char *record;
    size_t bytes;
    st_text_chunk_record(chunk, &reader->rules, chunk->column.rows[at], &record, &bytes);
    const int64_t first = reader->line - chunk->lines; /* reader->line is already past this chunk */
    *line = first + st_text_chunk_lines(chunk, &reader->rules, (size_t)(record - (const char *)chunk->text));
    return ST_OK;
}

st_status st_delimited_parse(const st_delimited *reader, const char *text, double *value, uint32_t *rest) {
    ST_PLAIN_FLOATS;
    if (reader == NULL || text == NULL || value == NULL || rest == NULL)
        return st_fail(ST_E_ARGUMENT, "reader, text, value or rest: is NULL");
    return st_bound_read(&reader->dialect, text, value, rest);
}

st_status st_delimited_rewind(st_delimited *reader) {
    if (reader == NULL) return st_fail(ST_E_ARGUMENT, "reader: is NULL");
    if (!reader->source.seekable && !reader->source.can_restart)
        return st_fail(ST_E_STATE, "%s: is a pipe, which cannot be rewound", reader->source.name);

    st_chunk_reader_seek(&reader->chunks, reader->first_offset);
    reader->chunk = NULL;
    reader->line = reader->first_line;
    reader->records = reader->first_record;
    reader->missing = reader->unread = reader->first_unread = reader->beyond = reader->repeated_headers = 0;
    reader->non_records = reader->first_non_record = reader->without_key = reader->totals = reader->numbers = 0;
    reader->is_cut_counted = 0;
    reader->largest = 0;
    reader->units = (st_unit_counts){0};
    reader->failed = ST_OK;
    return ST_OK;
}

void st_delimited_close(st_delimited *reader) {
    if (reader == NULL) return;
    st_source_close(&reader->source);
    st_chunk_reader_close(&reader->chunks);

    const st_host host = reader->host;
    st_release(&host, reader->path, reader->path_capacity);
    st_release(&host, reader->comment, reader->comment_capacity);
    st_release(&host, reader->null, reader->null_capacity);
    st_release(&host, reader->header, reader->header_capacity);
    st_release(&host, reader->header_lines, reader->header_lines_capacity);
    st_release(&host, reader->time_format, reader->time_format_capacity);
    st_release(&host, reader->copy.bytes, reader->copy.capacity);
    st_release(&host, reader, sizeof *reader);
}
