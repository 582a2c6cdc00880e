/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_comments.c - finds the header in the comment lines that begin a file.
 *
 *     #Version: 1.0               #separator \x09            ##fileformat=VCFv4.2
 *     #Fields: date time status   #fields ts uid duration    ##contig=<ID=1>
 *     2024-01-01 00:00:01 200     #types time string ...     #CHROM POS ID QUAL
 *     W3C: IIS, CloudFront        Zeek                       VCF
 */
#include <string.h>

#include "delimited/first_lines.h"

static int begins_with(const st_plain_text *text, const char *prefix) {
    return text->length - text->next >= strlen(prefix) && memcmp(text->text + text->next, prefix, strlen(prefix)) == 0;
}

int st_comments_find(const st_dialect *dialect, const st_plain_text *text, st_comments *comments) {
    const st_dialect lines = {.line_end = dialect->line_end};
    *comments = (st_comments){.last = *text, .after = *text};
    st_plain_text *const at = &comments->after;
    while (st_plain_skip_empty(&lines, at) && begins_with(at, "#")) {
        comments->count++;
        comments->last = *at;
        if (begins_with(at, "#Fields:") || begins_with(at, "#fields\t")) {
            st_plain_text line = *at;
            st_plain_next(&lines, &line, &comments->directive);
        }
        st_plain_skip_line(&lines, at);
    }
    comments->is_vcf = begins_with(text, "##fileformat=VCF") && !begins_with(&comments->last, "##");
    return comments->count == 0 || text->is_whole || memchr(at->text + at->next, dialect->line_end, at->length - at->next) != NULL;
}

/*
 * Returns the delimiter of a log whose #Fields line lists `names`. The first record is checked too, because CloudFront separates the names
 * with spaces but the values with tabs. Microsoft Exchange uses commas for both.
 */
static char find_delimiter(const st_dialect *dialect, const char *names, size_t length, const st_plain_text *data) {
    const st_dialect lines = {.line_end = dialect->line_end};
    st_plain_text text = *data;
    st_plain_record first;
    if (memchr(names, '\t', length) != NULL) return '\t';
    if (st_plain_next(&lines, &text, &first) == ST_PLAIN_RECORD && memchr(text.text + first.start, '\t', first.length) != NULL) return '\t';
    return memchr(names, ',', length) != NULL ? ',' : ' ';
}

void st_directive_read(const st_delimited_options *options, const st_comments *comments, st_first_lines *lines, st_dialect *dialect) {
    const st_plain_record *const directive = &comments->directive;
    const char *const line = comments->after.text + directive->start;
    size_t prefix = ST_DIRECTIVE_BYTES;
    while (prefix < directive->length && (line[prefix] == ' ' || line[prefix] == '\t')) prefix++;
    dialect->delimiter = options->delimiter != ST_DELIMITER_AUTO
                             ? (char)options->delimiter
                             : find_delimiter(dialect, line + prefix, directive->length - prefix, &comments->after);
    dialect->quotes = dialect->delimiter == ' ' ? ST_QUOTES_LINE : dialect->delimiter == '\t' ? ST_QUOTES_TSV : ST_QUOTES_CSV;
    dialect->directive_length = prefix;
    dialect->has_spaced_names = dialect->delimiter != ' ' && memchr(line + prefix, dialect->delimiter, directive->length - prefix) == NULL;
    if (dialect->comment == NULL) dialect->comment = "#";
    st_first_lines_read(dialect, &comments->after, lines);
    lines->count += lines->count < ST_FIRST_RECORDS;
    memmove(lines->records + 1, lines->records, (size_t)(lines->count - 1) * sizeof lines->records[0]);
    lines->records[0] = *directive;
    lines->after_first = comments->after.next;
    lines->line_after_first = comments->after.line;
    dialect->fields = 0; /* no limit while counting, or the last field would absorb the remaining names */
    dialect->fields = st_first_lines_width(dialect, lines, 0);
}
