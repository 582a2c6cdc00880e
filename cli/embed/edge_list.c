/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * edge_list.c - reads a table of (child, parent) pairs.
 *
 * If both columns are text, only the later lines show whether line 1 is a header. Node names recur, and column names do not:
 *
 *     child,parent       dog,mammal
 *     dog,mammal         cat,mammal
 *     cat,mammal         mammal,animal
 *     a header           a pair, as "mammal" comes again
 */
#include "embed/edge_list.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "support/options.h"

static int fail_memory(const st_input *input) {
    return st_cli_fail(input->options.command, "%s: out of memory for the node names", input->name);
}

static void trim(const char **text, int64_t *length) {
    while (*length > 0 && isspace((unsigned char)**text)) ++*text, --*length;
    while (*length > 0 && isspace((unsigned char)(*text)[*length - 1])) --*length;
}

static int add_pair(st_edge_list *table, int64_t child, int64_t parent) {
    if (table->count == table->most) {
        const int64_t most = table->most > 0 ? 2 * table->most : 1024;
        st_embedding_pair *pairs = realloc(table->pairs, (size_t)most * sizeof *pairs);
        if (pairs == NULL) return 0;
        table->pairs = pairs;
        table->most = most;
    }
    table->pairs[table->count++] = (st_embedding_pair){.child = child, .ancestor = parent};
    return 1;
}

/*
 * A buffer for a copy of the child's name, because the reader's string becomes invalid when the parent's name is fetched. The buffer is
 * reused for all lines, and grows as needed.
 */
typedef struct name_buffer {
    char *child;
    size_t room;
} name_buffer;

static int read_line(st_edge_list *table, st_input *input, int64_t at, name_buffer *kept) {
    const char *text;
    int64_t length, parent_length;
    int status = st_input_text(input, at, ST_TEXT_NUMBER, &text, &length);
    if (status != ST_CLI_OK) return status;
    trim(&text, &length);
    if (kept->child == NULL || (size_t)length + 1 > kept->room) {
        char *child = realloc(kept->child, 2 * (size_t)length + 1);
        if (child == NULL) return fail_memory(input);
        kept->child = child;
        kept->room = 2 * (size_t)length + 1;
    }
    memcpy(kept->child, text, (size_t)length);
    status = st_input_text(input, at, 0, &text, &parent_length);
    if (status != ST_CLI_OK) return status;
    trim(&text, &parent_length);
    if (length == 0 || parent_length == 0) {
        table->empty++;
    } else if (length == parent_length && memcmp(kept->child, text, (size_t)length) == 0) {
        table->selfs++;
    } else {
        const int64_t child = st_names_add(&table->names, kept->child, (size_t)length);
        const int64_t parent = child < 0 ? -1 : st_names_add(&table->names, text, (size_t)parent_length);
        if (parent < 0 || !add_pair(table, child, parent)) return fail_memory(input);
    }
    return ST_CLI_OK;
}

/* Reports a usage error for a table of more than two columns without --child and --parent, instead of guessing the two columns. */
static int fail_ambiguous_columns(st_input *input) {
    const char *text;
    int64_t length;
    char record[ST_NAME_SHOWN], shown[ST_NAME_SHOWN];
    const int status = st_input_text(input, 0, ST_TEXT_RECORD, &text, &length);
    if (status != ST_CLI_OK) return status;
    snprintf(record, sizeof record, "%.*s", length < ST_NAME_SHOWN ? (int)length : ST_NAME_SHOWN, text);
    return st_cli_usage(input->options.command,
                        "--child, --parent: %s has %lld columns, and begins with \"%s\"; choose two, by name or 1-based position",
                        input->name, (long long)input->about.fields, st_name_show(record, shown));
}

static int read_lines(st_edge_list *table, st_input *input, int is_named) {
    name_buffer kept = {0};
    st_input_block block;
    int status;
    do {
        status = st_input_next(input, &block);
        if (status == ST_CLI_OK && block.count > 0 && !is_named && input->about.fields > 2) status = fail_ambiguous_columns(input);
        for (int64_t i = 0; i < block.count && status == ST_CLI_OK; i++) status = read_line(table, input, i, &kept);
    } while (status == ST_CLI_OK && block.count > 0);
    free(kept.child);
    table->empty += input->missing;
    return status;
}

/* "parent", "Parent ID", "parent_name" */
static int mentions_parent(const char *column) {
    for (; *column != '\0'; column++)
        if (strncasecmp(column, "parent", strlen("parent")) == 0) return 1;
    return 0;
}

/*
 * Guesses whether the first pair is really a header line, such as "child,parent". Its two names must occur in no other pair. In addition,
 * either it is the only such isolated pair, or one of its names contains "parent".
 */
static int begins_with_header(const st_edge_list *table) {
    const st_names *names = &table->names;
    if (table->count < 2 || table->pairs[0].child != 0 || table->pairs[0].ancestor != 1) return 0;
    int32_t *uses = calloc((size_t)names->count, sizeof *uses);
    if (uses == NULL) return 0;
    for (int64_t i = 0; i < table->count; i++) {
        uses[table->pairs[i].child] += uses[table->pairs[i].child] < 2;
        uses[table->pairs[i].ancestor] += uses[table->pairs[i].ancestor] < 2;
    }
    int64_t lone = 0; /* the number of later pairs whose two names occur in no other pair */
    for (int64_t i = 1; i < table->count; i++) lone += uses[table->pairs[i].child] == 1 && uses[table->pairs[i].ancestor] == 1;
    const int is_first_isolated = uses[0] == 1 && uses[1] == 1;
    free(uses);
    return is_first_isolated && (lone == 0 || mentions_parent(st_names_at(names, 0)) || mentions_parent(st_names_at(names, 1)));
}

/*
 * Removes the first pair if it turns out to be a header. Swaps child and parent in all pairs if the header names the parent column first,
 * as in "parent,child".
 */
static void resolve_header(st_edge_list *table, const st_input *input) {
    const int is_first = !input->about.has_header && input->options.text.header == ST_HEADER_AUTO && begins_with_header(table);
    if (!is_first && !input->about.has_header) return;
    const char *child = is_first ? st_names_at(&table->names, 0) : input->about.column;
    const char *parent = is_first ? st_names_at(&table->names, 1) : input->about.names[0];
    const int is_turned = mentions_parent(child) && !mentions_parent(parent);
    char shown[2][ST_NAME_SHOWN];
    st_name_show(child, shown[0]);
    st_name_show(parent, shown[1]);
    if (is_turned && !input->options.quiet)
        st_cli_fail(input->options.command,
                    "\"%s\" was taken as the parents' column, and \"%s\" as the children's; --child 1 --parent 2 overrides this", shown[0],
                    shown[1]);
    else if (is_first && !mentions_parent(parent) && !input->options.quiet)
        st_cli_fail(input->options.command, "line 1, \"%s\" and \"%s\", was taken as the columns' names; --header no takes it as a pair",
                    shown[0], shown[1]);
    if (is_first) {
        st_names_drop(&table->names, 2);
        table->count--;
        for (int64_t i = 0; i < table->count; i++)
            table->pairs[i] = (st_embedding_pair){.child = table->pairs[i + 1].child - 2, .ancestor = table->pairs[i + 1].ancestor - 2};
    }
    for (int64_t i = 0; i < table->count && is_turned; i++)
        table->pairs[i] = (st_embedding_pair){.child = table->pairs[i].ancestor, .ancestor = table->pairs[i].child};
}

static int is_number(const char *name) { return name[0] != '\0' && name[strspn(name, "0123456789")] == '\0'; }

/*
 * Warns if all parents are numbers and no child is, as in "Alice,17", where 17 is the ID of Alice's manager. No parent then matches any
 * child's name, so the pairs do not link up into a hierarchy.
 */
static void warn_of_numeric_parents(const st_edge_list *table, const st_input_options *options, const char *child, const char *parent) {
    int64_t children = 0, parents = 0;
    for (int64_t i = 0; i < table->count; i++) {
        children += is_number(st_names_at(&table->names, table->pairs[i].child));
        parents += is_number(st_names_at(&table->names, table->pairs[i].ancestor));
    }
    if (options->quiet || children > 0 || parents < table->count) return;
    st_cli_fail(options->command, "--parent %s has only numbers, and --child %s has none; if they are IDs, give the IDs' column as --child",
                parent, child);
}

int st_edge_list_read(st_edge_list *table, const st_input_options *options, const char *child, const char *parent) {
    st_input_options own = *options;
    st_input input;
    const int is_named = child != NULL;
    own.format = ST_INPUT_FORMAT_TEXT;
    own.text.cells = ST_CELLS_TEXT;
    own.text.column = is_named ? child : "1";
    own.text.show = is_named ? parent : "2";
    own.column_word = "child";
    own.show_word = "parent";
    if (!is_named && own.text.header == ST_HEADER_AUTO) own.text.header = ST_HEADER_NO;
    int status = st_input_open(&input, &own);
    input.options.text.header = options->text.header;
    if (status == ST_CLI_OK) status = read_lines(table, &input, is_named);
    if (status == ST_CLI_OK && !is_named) resolve_header(table, &input);
    if (status == ST_CLI_OK && is_named) warn_of_numeric_parents(table, &own, child, parent);
    if (status == ST_CLI_OK && table->count == 0)
        status = st_cli_fail(own.command, "%s: has no pair of two names; each line must name a node and its parent", input.name);
    st_input_close(&input);
    return status;
}

void st_edge_list_free(st_edge_list *table) {
    st_names_free(&table->names);
    free(table->pairs);
    memset(table, 0, sizeof *table);
}
