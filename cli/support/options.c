/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* options.c - reading options by table, near misses, and help. */
#include "support/options.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "support/short_help.h"
#include "support/terminal.h"

static int limits_errors;
static atomic_int has_printed_error;

void st_cli_limit_errors(int is_on) {
    limits_errors = is_on;
    atomic_store(&has_printed_error, 0);
}

void st_cli_print_message(const char *command, const char *format, va_list arguments) {
    char text[2048];
    if (limits_errors && atomic_exchange(&has_printed_error, 1)) {
        return;
    }
    int length = vsnprintf(text, sizeof text, format, arguments);
    if (length < 0) {
        text[0] = 0;
    }
    for (char *at = text; *at; at++) {
        unsigned char byte = (unsigned char)*at;
        if (byte < 32 || byte == 127) {
            *at = '?'; /* what came from a file or an argument must not steer the terminal */
        }
    }
    if (command) {
        fprintf(stderr, "spiraltorch %s: %s\n", command, text);
    } else {
        fprintf(stderr, "spiraltorch: %s\n", text);
    }
}

int st_cli_usage(const char *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    st_cli_print_message(command, format, arguments);
    va_end(arguments);
    return ST_CLI_USAGE;
}

int st_cli_fail(const char *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    st_cli_print_message(command, format, arguments);
    va_end(arguments);
    return ST_CLI_FAILED;
}

/* ---- near misses ----------------------------------------------------------------------------------------------------
 */

enum { LONGEST_WORD = 31 };

/* Edit distance with insertion, deletion, substitution and the swap of neighbours; LONGEST_WORD for long words. */
static int distance(const char *left, size_t left_length, const char *right) {
    size_t right_length = strlen(right);
    if (left_length >= LONGEST_WORD || right_length >= LONGEST_WORD) {
        return LONGEST_WORD;
    }
    int rows[LONGEST_WORD + 1][LONGEST_WORD + 1];
    for (size_t i = 0; i <= left_length; i++) {
        rows[i][0] = (int)i;
    }
    for (size_t j = 0; j <= right_length; j++) {
        rows[0][j] = (int)j;
    }
    for (size_t i = 1; i <= left_length; i++) {
        for (size_t j = 1; j <= right_length; j++) {
            int best = rows[i - 1][j - 1] + (left[i - 1] != right[j - 1]);
            if (rows[i - 1][j] + 1 < best) {
                best = rows[i - 1][j] + 1;
            }
            if (rows[i][j - 1] + 1 < best) {
                best = rows[i][j - 1] + 1;
            }
            if (i > 1 && j > 1 && left[i - 1] == right[j - 2] && left[i - 2] == right[j - 1] &&
                rows[i - 2][j - 2] + 1 < best) {
                best = rows[i - 2][j - 2] + 1;
            }
            rows[i][j] = best;
        }
    }
    return rows[left_length][right_length];
}

/* How far text is from word: 0 where it begins it, else the edit distance; LONGEST_WORD where that is no near miss. */
static int remoteness(const char *text, size_t length, const char *word) {
    if (length >= 2 && strncmp(text, word, length) == 0) {
        return 0;
    }
    int far = distance(text, length, word);
    return far <= (length < 4 ? 1 : 2) && (size_t)far < length ? far : LONGEST_WORD;
}

const char *st_options_nearest(const char *text, const char *const *words) {
    const char *nearest = NULL;
    int best = LONGEST_WORD;
    for (; *words; words++) {
        int far = remoteness(text, strlen(text), *words);
        if (far < best) {
            best = far;
            nearest = *words;
        }
    }
    return nearest;
}

static const char *nearest_option(const st_command *command, const char *text, size_t length) {
    const char *nearest = NULL;
    int best = LONGEST_WORD;
    for (int32_t i = 0; i <= command->option_count; i++) {
        const char *name = i < command->option_count ? command->options[i].name : "help";
        int far = remoteness(text, length, name);
        if (far < best) {
            best = far;
            nearest = name;
        }
    }
    return nearest;
}

/*
 * The option that is meant where one dash stands before a long name, as in -cols 5, which would else be -c ols; NULL: none, and what stands
 * behind the letter is its value.
 */
static const char *slipped_option(const st_command *command, const char *text) {
    const size_t length = strcspn(text, "=");
    for (int32_t i = 0; i < command->option_count && length >= 3; i++) {
        const char *name = command->options[i].name;
        if (*name == *text && (strncmp(name, text, length) == 0 || distance(text, length, name) <= (length > 3))) {
            return name;
        }
    }
    return NULL;
}

/* ---- values ---------------------------------------------------------------------------------------------------------
 */

int st_options_number(const char *text, int64_t low, int64_t high, int64_t *number) {
    const char *digits = text + (*text == '-' || *text == '+');
    char *end;
    errno = 0;
    const long long value = strtoll(text, &end, 10);
    const int is_integer = *digits >= '0' && *digits <= '9' && *end == '\0' && errno == 0;
    if (!is_integer || value < low || value > high) {
        return 0;
    }
    *number = value;
    return 1;
}

/* "-k" where the person wrote the short form, "--axis" otherwise. */
static void option_name(const st_option *option, int is_short, char name[64]) {
    if (is_short) {
        snprintf(name, 64, "-%c", option->letter);
    } else {
        snprintf(name, 64, "--%s", option->name);
    }
}

static int bad_word(const char *command, const char *const *words, const char *name, const char *value) {
    char list[512] = "";
    size_t length = 0;
    for (const char *const *word = words; *word; word++) {
        int added = snprintf(list + length, sizeof list - length, "%s%s", word == words ? "" : ", ", *word);
        if (added < 0 || (size_t)added >= sizeof list - length) {
            break;
        }
        length += (size_t)added;
    }
    const char *nearest = st_options_nearest(value, words);
    if (nearest) {
        return st_cli_usage(command, "%s: '%s' is not one of %s; did you mean '%s'?", name, value, list, nearest);
    }
    return st_cli_usage(command, "%s: '%s' is not one of %s", name, value, list);
}

int st_options_dtype(const char *command, const char *option, const char *text, st_dtype *dtype) {
    static const char *const names[] = {"f32", "f64", "f16", "bf16", "i8", "u8", "i16", "u16", "i32", "u32", "i64", "u64", NULL};
    if (!text) return ST_CLI_OK;
    *dtype = st_dtype_from_name(text);
    return *dtype ? ST_CLI_OK : bad_word(command, names, option, text);
}

/* Whether the value is a comma-separated list, as its placeholder in --help shows. */
static int takes_list(const st_option *option) { return strstr(option->value, ",...") != NULL || strcmp(option->value, "LIST") == 0; }

/* The joined values of a repeated option. Like argv, they last as long as the process. */
typedef struct joined_list {
    struct joined_list *next;
    char text[];
} joined_list;

static joined_list *joined_lists;

static int extend_list(const st_command *command, const st_option *option, const char *value) {
    const char **const list = option->target;
    /* The space keeps the values of --null -999 --null 9 from looking like a number with a decimal comma. */
    const char *const separator = strcmp(option->name, "null") == 0 ? ", " : ",";
    const size_t size = strlen(*list) + strlen(separator) + strlen(value) + 1;
    joined_list *const joined = malloc(sizeof *joined + size);
    if (!joined) {
        return st_cli_fail(command->name, "out of memory");
    }
    snprintf(joined->text, size, "%s%s%s", *list, separator, value);
    joined->next = joined_lists;
    joined_lists = joined;
    *list = joined->text;
    return ST_CLI_OK;
}

/* value: NULL at the end of the arguments. has_value: for each option of the command, whether it has been given one. */
static int take_value(const st_command *command, const st_option *option, int is_short, const char *value, char *has_value) {
    char name[64];
    option_name(option, is_short, name);
    if (!value) {
        return st_cli_usage(command->name, "%s: a value is missing; write %s %s", name, name, option->value);
    }
    const int is_repeated = has_value[option - command->options];
    has_value[option - command->options] = 1;
    if (option->kind == ST_OPTION_TEXT && is_repeated && takes_list(option)) {
        return extend_list(command, option, value);
    }
    if (option->kind == ST_OPTION_TEXT) {
        *(const char **)option->target = value;
    } else if (option->kind == ST_OPTION_NUMBER) {
        if (!st_options_number(value, option->low, option->high, (int64_t *)option->target)) {
            int64_t any = 0;
            const char *what =
                st_options_number(value, INT64_MIN, INT64_MAX, &any) ? "is out of range" : "is not an integer";
            if (option->high == INT64_MAX && option->low == INT64_MIN) {
                return st_cli_usage(command->name, "%s: '%s' %s; give one such as 1 or -1", name, value, what);
            }
            if (option->high == INT64_MAX) {
                return st_cli_usage(command->name, "%s: '%s' %s; give one of at least %lld", name, value, what,
                                    (long long)option->low);
            }
            return st_cli_usage(command->name, "%s: '%s' %s; give one from %lld to %lld", name, value, what,
                                (long long)option->low, (long long)option->high);
        }
    } else {
        int32_t position = 0;
        while (option->words[position] && strcmp(option->words[position], value) != 0) {
            position++;
        }
        if (!option->words[position]) {
            return bad_word(command->name, option->words, name, value);
        }
        *(int32_t *)option->target = position;
    }
    if (option->given) {
        *option->given = 1;
    }
    return ST_CLI_OK;
}

static int take_flag(const st_option *option) {
    *(int32_t *)option->target = 1;
    if (option->given) {
        *option->given = 1;
    }
    return ST_CLI_OK;
}

/* ---- reading --------------------------------------------------------------------------------------------------------
 */

static int read_long(const st_command *command, int argc, char **argv, int *position, char *has_value) {
    const char *text = argv[*position] + 2;
    const char *equals = strchr(text, '=');
    size_t length = equals ? (size_t)(equals - text) : strlen(text);
    if (length == 4 && memcmp(text, "help", 4) == 0) {
        st_options_help(command);
        return ST_CLI_DONE;
    }
    for (int32_t i = 0; i < command->option_count; i++) {
        const st_option *option = &command->options[i];
        if (strlen(option->name) != length || memcmp(option->name, text, length) != 0) {
            continue;
        }
        if (option->kind == ST_OPTION_FLAG) {
            if (equals) {
                return st_cli_usage(command->name, "--%s: takes no value, but was given '%s'; write only --%s",
                                    option->name, equals + 1, option->name);
            }
            return take_flag(option);
        }
        if (equals) {
            return take_value(command, option, 0, equals + 1, has_value);
        }
        return take_value(command, option, 0, ++*position < argc ? argv[*position] : NULL, has_value);
    }
    const char *nearest = nearest_option(command, text, length);
    if (nearest) {
        return st_cli_usage(command->name, "--%.*s: no such option; did you mean --%s?", (int)length, text, nearest);
    }
    return st_cli_usage(command->name, "--%.*s: no such option; see spiraltorch %s --help", (int)length, text,
                        command->name);
}

/* --help wins over an earlier -h. */
static int has_long_help(int argc, char **argv, int position) {
    while (position < argc && strcmp(argv[position], "--help") != 0) {
        position++;
    }
    return position < argc;
}

static int read_short(const st_command *command, int argc, char **argv, int *position, char *has_value) {
    const char *text = argv[*position] + 1;
    while (*text) {
        const st_option *option = NULL;
        for (int32_t i = 0; i < command->option_count; i++) {
            if (command->options[i].letter && command->options[i].letter == *text) {
                option = &command->options[i];
            }
        }
        if (!option && *text == 'h') {
            (has_long_help(argc, argv, *position) ? st_options_help : st_short_help)(command);
            return ST_CLI_DONE;
        }
        if (!option) {
            /* -axis for --axis is the usual slip. */
            const char *nearest =
                text == argv[*position] + 1 && text[1] ? nearest_option(command, text, strcspn(text, "=")) : NULL;
            if (nearest) {
                return st_cli_usage(command->name, "-%s: no such option; did you mean --%s?", text, nearest);
            }
            return st_cli_usage(command->name, "-%c: no such option; see spiraltorch %s --help", *text, command->name);
        }
        if (option->kind == ST_OPTION_FLAG) {
            take_flag(option);
            text++;
            continue;
        }
        const char *slipped = text == argv[*position] + 1 ? slipped_option(command, text) : NULL;
        if (slipped) {
            return st_cli_usage(command->name, "-%s: no such option; did you mean --%s?", text, slipped);
        }
        if (text[1]) {
            return take_value(command, option, 1, text + 1 + (text[1] == '='), has_value);
        }
        return take_value(command, option, 1, ++*position < argc ? argv[*position] : NULL, has_value);
    }
    return ST_CLI_OK;
}

static int read_arguments(const st_command *command, int argc, char **argv, const char **operands, char *has_value) {
    int32_t count = 0;
    for (int32_t i = 0; operands && i < command->operands_high; i++) {
        operands[i] = NULL;
    }
    int plain = 0;
    for (int position = 1; position < argc; position++) {
        const char *text = argv[position];
        if (!plain && strcmp(text, "--") == 0) {
            plain = 1;
            continue;
        }
        if (!plain && text[0] == '-' && text[1]) {
            int status = (text[1] == '-' ? read_long : read_short)(command, argc, argv, &position, has_value);
            if (status != ST_CLI_OK) {
                return status;
            }
            continue;
        }
        if (!command->operand) {
            return st_cli_usage(command->name, "'%s': this command takes only options; see spiraltorch %s --help",
                                text, command->name);
        }
        if (!operands) {
            argv[++count] = argv[position]; /* a place that has been read */
            continue;
        }
        if (count == command->operands_high) {
            return st_cli_usage(command->name, "'%s': one %s too many, after '%s'; give %d", text, command->operand,
                                operands[count - 1], (int)command->operands_high);
        }
        operands[count++] = text;
    }
    if (!operands) {
        argv[count + 1] = NULL;
    }
    if (count < command->operands_low) {
        return st_cli_usage(command->name, "%s: missing; usage: spiraltorch %s %s", command->operand, command->name,
                            command->usage);
    }
    return ST_CLI_OK;
}

int st_options_read(const st_command *command, int argc, char **argv, const char **operands) {
    char *has_value = calloc((size_t)command->option_count + 1, 1);
    if (!has_value) {
        return st_cli_fail(command->name, "out of memory");
    }
    const int status = read_arguments(command, argc, argv, operands, has_value);
    free(has_value);
    return status;
}

/* ---- help -----------------------------------------------------------------------------------------------------------
 */

enum { HELP_WIDTH = 100 };

static void print_option(const char *name, char letter, const char *value, const char *about) {
    enum { COLUMN = 26 };
    char head[96];
    char letters[8] = "    ";
    if (letter) {
        snprintf(letters, sizeof letters, "-%c, ", letter);
    }
    int length = snprintf(head, sizeof head, "  %s--%s%s%s", letters, name, value ? " " : "", value ? value : "");
    fputs(head, stdout);
    if (length > COLUMN - 2) {
        putchar('\n');
        length = 0;
    }
    printf("%*s", COLUMN - length, "");
    st_terminal_wrap(about, COLUMN, COLUMN, HELP_WIDTH);
}

/* Prints text that ends with a line break. Paragraphs are wrapped, and indented lines are kept as they are. */
static void print_paragraphs(const char *text) {
    char paragraph[2048];
    while (*text) {
        const int is_verbatim = *text == ' ' || *text == '\n';
        size_t length = strcspn(text, "\n") + 1;
        while (!is_verbatim && strchr(" \n", text[length]) == NULL) {
            length += strcspn(text + length, "\n") + 1;
        }
        snprintf(paragraph, sizeof paragraph, "%.*s", (int)length, text);
        if (is_verbatim) {
            fputs(paragraph, stdout);
        } else {
            st_terminal_wrap(paragraph, 0, 0, HELP_WIDTH);
        }
        text += length;
    }
}

static void (*help_receiver)(const st_command *command, void *argument);
static void *help_argument;

void st_options_divert_help(void (*receiver)(const st_command *command, void *argument), void *argument) {
    help_receiver = receiver;
    help_argument = argument;
}

void st_options_help(const st_command *command) {
    if (help_receiver) {
        help_receiver(command, help_argument);
        return;
    }
    st_terminal_wrap(command->usage, printf("usage: spiraltorch %s", command->name), 9, HELP_WIDTH);
    putchar('\n');
    print_paragraphs(command->about);
    fputs("\noptions:\n", stdout);
    for (int32_t i = 0; i < command->option_count; i++) {
        const st_option *option = &command->options[i];
        print_option(option->name, option->letter, option->value, option->about);
    }
    print_option("help", 'h', NULL, "print this help; -h prints a summary");
    if (command->notes) {
        putchar('\n');
        print_paragraphs(command->notes);
    }
    printf("\nexamples:\n%s", command->examples);
}
