/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * completion.c - see completion.h. Option tables are local to their commands, so each command is run with --help while
 * st_options_divert_help hands its table to a function here.
 */
#include "support/completion.h"

#include <stdio.h>
#include <string.h>

#include "support/options.h"

const char *const st_completion_shells[] = {"bash", "zsh", "fish", NULL};

/* A command, or one of its subcommands. */
typedef struct scope {
    const st_command_entry *entry;
    const char *subcommand; /* or NULL */
} scope;

static void print_words(const char *const *words) {
    for (int i = 0; words != NULL && words[i] != NULL; i++) printf("%s%s", i > 0 ? " " : "", words[i]);
}

/* Prints the first clause of a description, for use between single quotes in any of the shells. */
static void print_description(const char *text) {
    if (strncmp(text, "text: ", 6) == 0) text += 6;
    /* An example of a time format would be wrong without its colons. */
    const char *const end = text + (strstr(text, "'%") != NULL ? strcspn(text, ",") : strlen(text));
    for (; text < end && !(strchr(";:.", *text) != NULL && strchr(" \n", text[1]) != NULL); text++)
        if (*text == '\'')
            fputs("'\\''", stdout);
        else if (strchr("\\[]:`$", *text) == NULL)
            putchar(*text == '\n' ? ' ' : *text);
}

static int takes_file(const st_option *option) {
    static const char *const values[] = {"FILE", "OUT", "PREFIX", "LOG"};
    for (size_t i = 0; option->kind == ST_OPTION_TEXT && i < sizeof values / sizeof values[0]; i++)
        if (strstr(option->value, values[i]) != NULL) return 1;
    return 0;
}

static const char *const *operands_of(const scope *at) { return at->subcommand == NULL ? at->entry->words : NULL; }

static void print_case(const scope *at) { printf("    '%s %s'*)\n", at->entry->name, at->subcommand != NULL ? at->subcommand : ""); }

/* Subcommands come before their command, whose pattern would match them too. */
static void visit_commands(const st_command_entry *entry, void (*print)(const st_command *command, void *at)) {
    for (; entry->name != NULL; entry++) {
        for (int i = 0, is_last = 0; !is_last; i++) {
            scope at = {entry, entry->has_subcommands ? entry->words[i] : NULL};
            char name[32], subcommand[32], help[] = "--help";
            is_last = at.subcommand == NULL;
            snprintf(name, sizeof name, "%s", entry->name);
            snprintf(subcommand, sizeof subcommand, "%s", is_last ? help : at.subcommand);
            st_options_divert_help(print, &at);
            entry->run(is_last ? 2 : 3, (char *[]){name, subcommand, is_last ? NULL : help, NULL});
        }
    }
    st_options_divert_help(NULL, NULL);
}

static void print_bash_options(const st_command *command, void *at) {
    print_case(at);
    fputs("        options='--help", stdout);
    for (int32_t i = 0; i < command->option_count; i++) printf(" --%s", command->options[i].name);
    fputs("'\n        words='", stdout);
    print_words(operands_of(at));
    puts("'\n        case $previous in");
    for (int32_t i = 0; i < command->option_count; i++) {
        const st_option *option = &command->options[i];
        if (option->kind == ST_OPTION_FLAG || takes_file(option)) continue;
        printf("        --%s", option->name);
        if (option->letter) printf(" | -%c", option->letter);
        fputs(") words='", stdout);
        print_words(option->words);
        puts("' takes_files= ;;");
    }
    puts("        esac ;;");
}

static void print_bash(const st_command_entry *commands) {
    fputs("_spiraltorch() {\n"
          "    local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD-1]} options=--help words= takes_files=1\n"
          "    if [ \"$current\" = = ]; then current=; elif [ \"$previous\" = = ]; then previous=${COMP_WORDS[COMP_CWORD-2]}; fi\n"
          "    case \"${COMP_WORDS[*]:1:COMP_CWORD-1} \" in\n"
          "    ' ' | 'help ')\n"
          "        words='",
          stdout);
    for (const st_command_entry *entry = commands; entry->name != NULL; entry++) printf("%s%s", entry == commands ? "" : " ", entry->name);
    puts("' ;;");
    visit_commands(commands, print_bash_options);
    puts("    esac\n"
         "    if [ \"$takes_files\" ] && [[ $current == -* ]]; then words=$options; fi\n"
         "    COMPREPLY=($(compgen -W \"$words\" -- \"$current\"))\n"
         "    if [ \"$words\" ] || [ -z \"$takes_files\" ]; then compopt +o default 2>/dev/null; fi\n"
         "    return 0\n"
         "}\n"
         "complete -o default -F _spiraltorch spiraltorch");
}

static void print_zsh_option(const st_option *option, int is_short) {
    const int has_value = option->kind != ST_OPTION_FLAG;
    if (is_short)
        printf("            '-%c%s[", option->letter, has_value ? "+" : "");
    else
        printf("            '--%s%s[", option->name, has_value ? "=" : "");
    print_description(option->about);
    fputs(option->words != NULL ? "]:value:(" : takes_file(option) ? "]:file:_files" : has_value ? "]:value: " : "]", stdout);
    print_words(option->words);
    puts(option->words != NULL ? ")' \\" : "' \\");
}

static void print_zsh_options(const st_command *command, void *argument) {
    const scope *at = argument;
    const int skipped = at->subcommand != NULL ? 2 : 1;
    print_case(at);
    printf("        shift %d words; (( CURRENT -= %d ))\n        _arguments '--help[describe all options]' \\\n", skipped, skipped);
    for (int32_t i = 0; i < command->option_count; i++) {
        print_zsh_option(&command->options[i], 0);
        if (command->options[i].letter) print_zsh_option(&command->options[i], 1);
    }
    fputs(operands_of(at) != NULL ? "            '1:word:(" : "            '*:file:_files", stdout);
    print_words(operands_of(at));
    puts(operands_of(at) != NULL ? ")' ;;" : "' ;;");
}

static void print_zsh(const st_command_entry *commands) {
    puts("#compdef spiraltorch\n_spiraltorch() {\n    local -a entries=(");
    for (const st_command_entry *entry = commands; entry->name != NULL; entry++) {
        printf("        '%s:", entry->name);
        print_description(entry->about);
        puts("'");
    }
    puts("    )\n    case \"${words[2,CURRENT-1]} \" in\n    ' ' | 'help ')\n        _describe command entries ;;");
    visit_commands(commands, print_zsh_options);
    puts("    esac\n}\nif [[ $funcstack[1] == _spiraltorch ]]; then _spiraltorch \"$@\"; else compdef _spiraltorch spiraltorch; fi");
}

static void begin_fish_line(const scope *at) {
    printf("complete -c spiraltorch -n '__fish_seen_subcommand_from %s", at->entry->name);
    if (at->subcommand != NULL) printf("; and __fish_seen_subcommand_from %s", at->subcommand);
}

static void print_fish_options(const st_command *command, void *at) {
    for (int32_t i = 0; i < command->option_count; i++) {
        const st_option *option = &command->options[i];
        begin_fish_line(at);
        printf("' -l %s%s", option->name, option->kind == ST_OPTION_FLAG ? "" : takes_file(option) ? " -r" : " -x");
        if (option->letter) printf(" -s %c", option->letter);
        if (option->words != NULL) {
            fputs(" -a '", stdout);
            print_words(option->words);
            putchar('\'');
        }
        fputs(" -d '", stdout);
        print_description(option->about);
        puts("'");
    }
    if (operands_of(at) == NULL) return;
    begin_fish_line(at);
    fputs("; and not __fish_seen_subcommand_from ", stdout);
    print_words(operands_of(at));
    fputs("' -f -a '", stdout);
    print_words(operands_of(at));
    puts("'");
}

static void print_fish(const st_command_entry *commands) {
    puts("complete -c spiraltorch -l help -d 'describe all options'");
    for (const st_command_entry *entry = commands; entry->name != NULL; entry++) {
        printf("complete -c spiraltorch -n __fish_use_subcommand -f -a %s -d '", entry->name);
        print_description(entry->about);
        puts("'");
    }
    visit_commands(commands, print_fish_options);
}

int st_completion_command(int argc, char **argv, const st_command_entry *commands) {
    static void (*const printers[])(const st_command_entry *) = {print_bash, print_zsh, print_fish};
    const st_command command = {.name = "completion",
                                .usage = "bash|zsh|fish",
                                .about = "Prints a script that completes commands, options and their values when you press Tab.\n",
                                .examples = "  eval \"$(spiraltorch completion bash)\"    # in ~/.bashrc\n"
                                            "  eval \"$(spiraltorch completion zsh)\"     # in ~/.zshrc, after compinit\n"
                                            "  spiraltorch completion fish | source     # in ~/.config/fish/config.fish\n",
                                .operand = "SHELL",
                                .operands_low = 1,
                                .operands_high = 1};
    const char *shell;
    const int status = st_options_read(&command, argc, argv, &shell);
    if (status != ST_CLI_OK) return status;
    for (int i = 0; st_completion_shells[i] != NULL; i++) {
        if (strcmp(shell, st_completion_shells[i]) != 0) continue;
        printers[i](commands);
        return ST_CLI_OK;
    }
    return st_cli_usage(command.name, "'%s' is not one of bash, zsh, fish", shell);
}
