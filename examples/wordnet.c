/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wordnet.c - reading the nouns of a WordNet database; its format is described in the manual page wndb(5WN). */
#include "wordnet.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A synset as the file has it. Files are in the order of their synsets' offsets, which synsets name each other by. */
typedef struct noun_synset {
    long offset;
    const char *word; /* the first, in the file's text */
    int sense;        /* of that word; 0 until the index has told */
    int first_up, up_count;
} noun_synset;

typedef struct database {
    char *data, *index; /* the files' text */
    noun_synset *synsets;
    int count;
    long *up; /* offsets of the synsets directly above, synset after synset */
    int up_total;
} database;

static int complain(const char *path, const char *what) {
    fprintf(stderr, "%s: %s\n", path, what);
    return 0;
}

static char *read_text(const char *folder, const char *name) {
    char path[4096], *text = NULL;
    long size = 0;
    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path) {
        complain(folder, "is too long a path");
        return NULL;
    }
    FILE *file = fopen(path, "rb");
    if (file == NULL) {
        fprintf(stderr, "%s: %s (Debian has it in the package wordnet-base)\n", path, strerror(errno));
        return NULL;
    }
    if (fseek(file, 0, SEEK_END) == 0 && (size = ftell(file)) > 0 && fseek(file, 0, SEEK_SET) == 0 &&
        (text = malloc((size_t)size + 1)) != NULL && fread(text, 1, (size_t)size, file) == (size_t)size) {
        text[size] = 0;
    } else {
        complain(path, "cannot be read");
        free(text);
        text = NULL;
    }
    fclose(file);
    return text;
}

/* The next field of a line, ended with a NUL in place; NULL at the line's end. */
static char *next_field(char **line) {
    char *field = *line, *end = field + strcspn(field, " ");
    if (field == end) return NULL;
    *line = *end == 0 ? end : end + 1;
    *end = 0;
    return field;
}

/* offset lex_filenum type w_cnt word lex_id [word lex_id...] p_cnt [symbol offset type source/target...] ... */
static int read_synset(char *line, noun_synset *synset, long **up, int *up_total) {
    char *offset = next_field(&line), *field = offset;
    for (int skipped = 0; field != NULL && skipped < 3; skipped++) field = next_field(&line);
    if (field == NULL) return 0;
    const long words = strtol(field, NULL, 16);
    *synset = (noun_synset){.offset = strtol(offset, NULL, 10), .word = next_field(&line), .first_up = *up_total};
    for (long skipped = 1; field != NULL && skipped < 2 * words; skipped++) field = next_field(&line);
    char *pointers = field == NULL ? NULL : next_field(&line);
    if (synset->word == NULL || pointers == NULL) return 0;
    for (long left = strtol(pointers, NULL, 10); left > 0; left--) {
        const char *symbol = next_field(&line), *target = next_field(&line), *type = next_field(&line);
        if (symbol == NULL || target == NULL || type == NULL || next_field(&line) == NULL) return 0;
        if ((strcmp(symbol, "@") != 0 && strcmp(symbol, "@i") != 0) || strcmp(type, "n") != 0) continue;
        if ((*up_total & (*up_total + 1)) == 0) { /* full at every 2^n - 1 */
            long *more = realloc(*up, 2 * ((size_t)*up_total + 1) * sizeof **up);
            if (more == NULL) return 0;
            *up = more;
        }
        (*up)[(*up_total)++] = strtol(target, NULL, 10);
        synset->up_count++;
    }
    return 1;
}

/* Takes the next line of a text, ended with a NUL in place. Lines that begin with a space are the licence. */
static char *next_line(char **text) {
    while (**text != 0) {
        char *line = *text, *end = line + strcspn(line, "\n");
        *text = *end == 0 ? end : end + 1;
        *end = 0;
        if (*line != ' ' && *line != 0) return line;
    }
    return NULL;
}

static int read_data(database *from) {
    int room = 0;
    char *text = from->data, *line;
    while ((line = next_line(&text)) != NULL) {
        if (from->count == room) {
            room = room == 0 ? 4096 : 2 * room;
            noun_synset *more = realloc(from->synsets, (size_t)room * sizeof *more);
            if (more == NULL) return complain("data.noun", "does not fit in memory");
            from->synsets = more;
        }
        if (!read_synset(line, &from->synsets[from->count], &from->up, &from->up_total) ||
            (from->count > 0 && from->synsets[from->count - 1].offset >= from->synsets[from->count].offset))
            return complain("data.noun", "has a line that is not a synset");
        from->count++;
    }
    return 1;
}

static int find(const database *in, long offset) {
    int low = 0, high = in->count;
    while (low < high) {
        const int middle = low + (high - low) / 2;
        if (in->synsets[middle].offset < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low < in->count && in->synsets[low].offset == offset ? low : -1;
}

static char lower(char c) { return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c; }

static int same_word(const char *word, const char *lower_case) {
    while (*word != 0 && lower(*word) == *lower_case) word++, lower_case++;
    return *word == *lower_case;
}

/* lemma pos synset_cnt ... offset [offset...]: the last synset_cnt fields are the senses, in their order. */
static int read_senses(database *from) {
    char *text = from->index, *line;
    while ((line = next_line(&text)) != NULL) {
        const char *word = next_field(&line), *type = next_field(&line), *count = next_field(&line);
        if (word == NULL || type == NULL || count == NULL) return complain("index.noun", "has a line that is not a word");
        const int senses = atoi(count);
        char *last = line + strlen(line);
        for (int sense = senses; sense > 0; sense--) {
            while (last > line && last[-1] == ' ') *--last = 0;
            while (last > line && last[-1] != ' ') last--;
            const int found = find(from, strtol(last, NULL, 10));
            if (found < 0) return complain("index.noun", "names a synset that data.noun lacks");
            if (same_word(from->synsets[found].word, word)) from->synsets[found].sense = sense;
        }
    }
    return 1;
}

static void name_of(const noun_synset *synset, char name[WORDNET_MOST_NAME]) {
    const int length = snprintf(name, WORDNET_MOST_NAME, "%.100s.n.%02d", synset->word, synset->sense);
    for (int i = 0; i < length; i++) name[i] = lower(name[i]);
}

/* What a walk upwards from one synset has met, each once; marks[i] is 1 + the synset that i was last met from. */
static int walk_up(const database *in, int from, int *marks, int *met) {
    int count = 0;
    met[count++] = from;
    marks[from] = from + 1;
    for (int next = 0; next < count; next++) {
        const noun_synset *synset = &in->synsets[met[next]];
        for (int i = 0; i < synset->up_count; i++) {
            const int above = find(in, in->up[synset->first_up + i]);
            if (above < 0 || marks[above] == from + 1) continue;
            marks[above] = from + 1;
            met[count++] = above;
        }
    }
    return count;
}

static int is_left_out(const char *root, const char *name) {
    return root != NULL && strcmp(root, "mammal.n.01") == 0 &&
           (strcmp(name, "tusker.n.01") == 0 || strcmp(name, "female_mammal.n.01") == 0);
}

/* Numbers the nodes that stay: those that are root or below it. nodes[i] is synset i's, or -1. Returns how many. */
static int choose_nodes(const database *from, const char *root, int *marks, int *met, int *nodes) {
    char name[WORDNET_MOST_NAME];
    int top = -1, count = 0;
    for (int i = 0; i < from->count && root != NULL && top < 0; i++) {
        name_of(&from->synsets[i], name);
        if (strcmp(name, root) == 0) top = i;
    }
    for (int i = 0; i < from->count; i++) {
        walk_up(from, i, marks, met);
        name_of(&from->synsets[i], name);
        const int stays = (root == NULL || (top >= 0 && marks[top] == i + 1)) && !is_left_out(root, name);
        nodes[i] = stays ? count++ : -1;
    }
    return count;
}

/* Fills in the nodes; where `nouns` has no room for what is above them yet, it is only counted. */
static void connect(const database *from, const int *nodes, int *marks, int *met, wordnet *nouns) {
    int64_t total = 0;
    memset(marks, 0, (size_t)from->count * sizeof *marks);
    for (int i = 0; i < from->count; i++) {
        if (nodes[i] < 0) continue;
        const int count = walk_up(from, i, marks, met);
        name_of(&from->synsets[i], nouns->names[nodes[i]]);
        nouns->parents[nodes[i]] = -1;
        nouns->above_start[nodes[i]] = total;
        for (int j = 1; j < count; j++) {
            if (nodes[met[j]] < 0) continue;
            if (nouns->parents[nodes[i]] < 0) nouns->parents[nodes[i]] = nodes[met[j]];
            if (nouns->above != NULL) nouns->above[total] = nodes[met[j]];
            total++;
        }
    }
    nouns->above_start[nouns->count] = total;
}

int wordnet_read(const char *folder, const char *root, wordnet *nouns) {
    database from = {0};
    int *marks = NULL, *met = NULL, *nodes = NULL, good = 0;
    memset(nouns, 0, sizeof *nouns);
    from.data = read_text(folder, "data.noun");
    from.index = from.data == NULL ? NULL : read_text(folder, "index.noun");
    if (from.index == NULL || !read_data(&from) || !read_senses(&from)) goto done;
    const size_t count = (size_t)from.count;
    marks = calloc(count + 1, sizeof *marks);
    met = malloc((count + 1) * sizeof *met);
    nodes = malloc((count + 1) * sizeof *nodes);
    if (marks == NULL || met == NULL || nodes == NULL) goto no_memory;
    nouns->count = choose_nodes(&from, root, marks, met, nodes);
    if (nouns->count == 0) {
        fprintf(stderr, "%s: no noun is called %s; names are like mammal.n.01\n", folder, root == NULL ? "anything" : root);
        goto done;
    }
    nouns->names = malloc((size_t)nouns->count * sizeof *nouns->names);
    nouns->parents = malloc((size_t)nouns->count * sizeof *nouns->parents);
    nouns->above_start = malloc(((size_t)nouns->count + 1) * sizeof *nouns->above_start);
    if (nouns->names == NULL || nouns->parents == NULL || nouns->above_start == NULL) goto no_memory;
    connect(&from, nodes, marks, met, nouns);
    nouns->above = malloc(((size_t)nouns->above_start[nouns->count] + 1) * sizeof *nouns->above);
    if (nouns->above == NULL) goto no_memory;
    connect(&from, nodes, marks, met, nouns);
    good = 1;
    goto done;
no_memory:
    complain(folder, "does not fit in memory");
done:
    free(from.data);
    free(from.index);
    free(from.synsets);
    free(from.up);
    free(marks);
    free(met);
    free(nodes);
    return good;
}

void wordnet_free(wordnet *nouns) {
    free(nouns->names);
    free(nouns->above_start);
    free(nouns->above);
    free(nouns->parents);
    memset(nouns, 0, sizeof *nouns);
}
