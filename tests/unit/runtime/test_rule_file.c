/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_rule_file.c - learned rules come and go in heur.kdsl; a person's lines stay; killed writers leave a whole file. */
#define _GNU_SOURCE /* fork, kill and setenv */
#include "online/rule_file.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/memory.h"
#include "base/splitmix.h"
#include "device/choice_fields.h"
#include "spiraltorch/spiralk.h"
#include "temporary_file.h"

enum { DAY = 86400, NOW = 1797848100 };
static const st_rule_limits usual = {.cooldown = 3600, .expiry = 30 * DAY, .lines = 2000};

static st_learned_line rule_of(int32_t number, int64_t learned) {
    st_learned_line line;
    memset(&line, 0, sizeof line);
    line.bucket = (st_bucket){.kind = ST_TOPK,
                              .bytes = 4,
                              .threads = 1 + number / 1000,
                              .rows = number % 10,
                              .cols = 10 + number / 10 % 10,
                              .kept = number / 100 % 10,
                              .device = "cpu x 0"};
    line.choice.mk = 1;
    line.fields = 1 << ST_FIELD_MK;
    line.weight = 31;
    line.learned = learned;
    line.pairs = 9;
    line.gain = 0.5;
    line.bet = 102;
    return line;
}

/* Edits a text and returns the new one, or a copy of the old; to be freed. */
static char *edited(const char *text, const st_rule_edit *edit, const st_rule_limits *limits, int64_t now, int wanted) {
    st_host host;
    int outcome;
    char *changed;
    size_t size, length;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_rule_text_edit(&host, text, strlen(text), edit, 1, limits, now, &outcome, &changed, &size, &length), ST_OK);
    assert_int_equal(outcome, wanted);
    char *copy = changed == NULL ? strdup(text) : strndup(changed, length);
    st_release(&host, changed, size);
    assert_non_null(copy);
    return copy;
}

static int count_of(const char *text, const char *word) {
    int count = 0;
    for (const char *at = text; (at = strstr(at, word)) != NULL; at++) count++;
    return count;
}

static const char own[] = "# mine\r\nmk: 2;  soft(tile, 2048, 1, 1)\n\nsoft(mk, 1, 0.31, 1) # learned by me";

static void rules_come_and_go(void **state) {
    (void)state;
    const st_learned_line first = rule_of(1, NOW), second = rule_of(2, NOW + 1);
    char line[ST_LEARNED_BYTES], wanted[4096];
    char *text = edited(own, &(st_rule_edit){.add = &first}, &usual, NOW, ST_EDIT_DONE);
    st_learned_write(&first, line);
    snprintf(wanted, sizeof wanted, "%s\n%s\n", own, line);
    assert_string_equal(text, wanted);

    /* Another bucket's goes beside it; the same one's replaces it, after the cooldown. */
    char *both = edited(text, &(st_rule_edit){.add = &second}, &usual, NOW + 1, ST_EDIT_DONE);
    assert_int_equal(count_of(both, "# learned 20"), 2);
    st_learned_line better = rule_of(1, NOW + 10);
    better.choice.mk = 2;
    free(edited(both, &(st_rule_edit){.add = &better}, &usual, NOW + 10, ST_EDIT_COOLING));
    better.learned = NOW + 3600;
    char *replaced = edited(both, &(st_rule_edit){.add = &better}, &usual, NOW + 3600, ST_EDIT_DONE);
    assert_int_equal(count_of(replaced, "# learned 20"), 2);
    assert_int_equal(count_of(replaced, "soft(mk, 2, 0.31"), 1);
    assert_non_null(strstr(replaced, own));

    /* Undone by a person, it is a comment, and the same rule is not learned again until it would have been too old. */
    char *undone = edited(replaced, &(st_rule_edit){.undo = &better.bucket}, &usual, NOW + 3601, ST_EDIT_DONE);
    assert_int_equal(count_of(undone, "\n# undone 20"), 1);
    better.learned = NOW + 5 * DAY;
    better.choice.tile = 4096; /* the line does not name this field */
    free(edited(undone, &(st_rule_edit){.add = &better}, &usual, NOW + 5 * DAY, ST_EDIT_BARRED));
    free(edited(undone, &(st_rule_edit){.withdraw = &better.bucket}, &usual, NOW, ST_EDIT_NONE));
    better.learned = NOW + 31 * DAY;
    char *late = edited(undone, &(st_rule_edit){.add = &better}, &usual, NOW + 31 * DAY, ST_EDIT_DONE);
    assert_int_equal(count_of(late, "# learned 20"), 1); /* the second was too old, too */
    assert_int_equal(count_of(late, "undone"), 0);
    char *none = edited(late, &(st_rule_edit){.withdraw = &better.bucket}, &usual, NOW + 31 * DAY, ST_EDIT_DONE);
    snprintf(wanted, sizeof wanted, "%s\n", own);
    assert_string_equal(none, wanted);
    free(text);
    free(both);
    free(replaced);
    free(undone);
    free(late);
    free(none);
}

/* What was undone stays barred while other rules come and go in its bucket, also where it comes back with more fields named. */
static void undone_rules_stay_undone(void **state) {
    (void)state;
    const st_rule_limits quick = {.cooldown = 0, .expiry = 30 * DAY, .lines = 2000};
    st_learned_line first = rule_of(1, NOW), other = rule_of(1, NOW + 2), third = rule_of(1, NOW + 4);
    other.choice.mk = 2;
    third.choice.mk = 3;
    char *text = edited(own, &(st_rule_edit){.add = &first}, &quick, NOW, ST_EDIT_DONE);
    char *undone = edited(text, &(st_rule_edit){.undo = &first.bucket}, &quick, NOW + 1, ST_EDIT_DONE);
    char *replaced = edited(undone, &(st_rule_edit){.add = &other}, &quick, NOW + 2, ST_EDIT_DONE);
    assert_int_equal(count_of(replaced, "\n# undone 20"), 1);
    assert_int_equal(count_of(replaced, "\nsoft(mk, 2, 0.31"), 1);
    first.learned = NOW + 3;
    first.fields |= 1 << ST_FIELD_KL;
    free(edited(replaced, &(st_rule_edit){.add = &first}, &quick, NOW + 3, ST_EDIT_BARRED));

    /* So does the second, beside it; a third is free. */
    char *both = edited(replaced, &(st_rule_edit){.undo = &first.bucket}, &quick, NOW + 3, ST_EDIT_DONE);
    assert_int_equal(count_of(both, "\n# undone 20"), 2);
    free(edited(both, &(st_rule_edit){.add = &first}, &quick, NOW + 4, ST_EDIT_BARRED));
    free(edited(both, &(st_rule_edit){.add = &other}, &quick, NOW + 4, ST_EDIT_BARRED));
    free(edited(both, &(st_rule_edit){.undo = &first.bucket}, &quick, NOW + 4, ST_EDIT_NONE));
    free(edited(both, &(st_rule_edit){.add = &third}, &quick, NOW + 4, ST_EDIT_DONE));
    free(text);
    free(undone);
    free(replaced);
    free(both);
}

/* The oldest go where there are too many, or too many bytes, or more than a plan can hear. */
static void what_is_learned_has_limits(void **state) {
    (void)state;
    const st_rule_limits three = {.cooldown = 0, .expiry = DAY, .lines = 3};
    char *text = strdup(own);
    for (int i = 0; i < 5; i++) {
        const st_learned_line line = rule_of(i, NOW + i);
        char *next = edited(text, &(st_rule_edit){.add = &line}, &three, NOW + i, ST_EDIT_DONE);
        free(text);
        text = next;
    }
    assert_int_equal(count_of(text, "# learned 20"), 3);
    assert_null(strstr(text, "band(r, 2, 2)")); /* of number 1 */
    free(text);

    const st_rule_limits many = {.cooldown = 0, .expiry = DAY, .lines = 2000};
    char *large = malloc(2000 * ST_LEARNED_BYTES);
    size_t used = 0;
    assert_non_null(large);
    for (int i = 0; i < 1999; i++) {
        const st_learned_line line = rule_of(i, NOW + i);
        used += st_learned_write(&line, large + used);
        large[used++] = '\n';
    }
    large[used] = '\0';
    const st_learned_line last = rule_of(1999, NOW + 1999);
    char *cut = edited(large, &(st_rule_edit){.add = &last}, &many, NOW + 1999, ST_EDIT_DONE);
    const int kept = count_of(cut, "# learned 20");
    assert_true(strlen(cut) <= ST_LEARNED_FILE_BYTES && kept > 200 && kept < 1000);
    assert_non_null(strstr(cut, "threads == 2 && band(r, 257, 512)")); /* the newest is there */
    st_spiralk_error error = {.struct_size = sizeof error};
    st_spiralk *program;
    assert_int_equal(st_spiralk_compile(NULL, cut, strlen(cut), &program, &error), ST_OK);
    st_spiralk_free(program);
    free(cut);
    free(large);
}

static void a_broken_file_is_left_alone(void **state) {
    (void)state;
    char folder[256], path[512];
    size_t bytes;
    int outcome;
    st_host host;
    const st_learned_line line = rule_of(1, NOW);
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/heur.kdsl", folder);
    st_put_file(path, "mk: (1", 6);
    setenv("SPIRALTORCH_HOME", folder, 1);
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_rule_file_edit(&host, &(st_rule_edit){.add = &line}, 1, &usual, NOW, &outcome), ST_E_FORMAT);
    char *text = st_get_file(path, &bytes);
    assert_string_equal(text, "mk: (1");
    free(text);
    st_remove_folder(folder);
}

/* ---- many writers, killed at any moment ------------------------------------------------------------------------------ */

enum { WRITERS = 8, RULES = 12 };

/* Adds its own rules one after the other, and says in shared memory which are in the file for sure. */
static void write_rules(int writer, volatile int *sure) {
    st_host host;
    st_host_resolve(NULL, &host);
    const st_rule_limits limits = {.cooldown = 0, .expiry = DAY, .lines = 2000};
    for (int i = 0; i < RULES;) {
        const st_learned_line line = rule_of(writer * RULES + i, NOW);
        int outcome;
        if (sure[i]) {
            i++;
            continue;
        }
        if (st_rule_file_edit(&host, &(st_rule_edit){.add = &line}, 1, &limits, NOW, &outcome) != ST_OK) _exit(1);
        if (outcome == ST_EDIT_DONE) sure[i] = 1;
    }
    _exit(0);
}

static void killed_writers_lose_nothing(void **state) {
    (void)state;
    const char *more = getenv("ST_TEST_KILLS");
    const int kills = more != NULL ? atoi(more) : 40;
    char folder[256], path[512];
    uint64_t random = 7;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/heur.kdsl", folder);
    st_put_file(path, own, strlen(own));
    setenv("SPIRALTORCH_HOME", folder, 1);
    int *sure = mmap(NULL, sizeof(int) * WRITERS * RULES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(sure != MAP_FAILED);
    pid_t writers[WRITERS] = {0};
    int left = WRITERS;
    for (int kill_count = 0; left > 0;) {
        for (int i = 0; i < WRITERS; i++)
            if (writers[i] == 0 && (writers[i] = fork()) == 0) write_rules(i, sure + i * RULES);
        if (kill_count < kills) {
            usleep((useconds_t)(st_random_bits(&random) % 4000));
            const int one = (int)(st_random_bits(&random) % WRITERS);
            if (writers[one] > 0) kill(writers[one], SIGKILL);
            kill_count++;
        }
        for (int i = 0; i < WRITERS; i++) {
            int ended;
            if (writers[i] <= 0 || waitpid(writers[i], &ended, kill_count < kills ? WNOHANG : 0) == 0) continue;
            assert_true(WIFSIGNALED(ended) || WEXITSTATUS(ended) == 0);
            writers[i] = WIFSIGNALED(ended) ? 0 : -1;
            left -= writers[i] < 0;
        }
    }
    size_t bytes;
    char *text = st_get_file(path, &bytes);
    st_spiralk_error error = {.struct_size = sizeof error};
    st_spiralk *program;
    assert_int_equal(st_spiralk_compile(NULL, text, bytes, &program, &error), ST_OK);
    st_spiralk_free(program);
    assert_int_equal(memcmp(text, own, strlen(own)), 0);
    for (int i = 0; i < WRITERS * RULES; i++) {
        const st_learned_line line = rule_of(i, NOW);
        char wanted[ST_LEARNED_BYTES];
        st_learned_write(&line, wanted);
        assert_int_equal(count_of(text, wanted), 1);
    }
    free(text);
    munmap(sure, sizeof(int) * WRITERS * RULES);
    /* The next writer has removed what the killed ones left. */
    assert_int_equal(st_count_files(folder), 2);
    st_remove_folder(folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rules_come_and_go),           cmocka_unit_test(undone_rules_stay_undone),
        cmocka_unit_test(what_is_learned_has_limits),  cmocka_unit_test(a_broken_file_is_left_alone),
        cmocka_unit_test(killed_writers_lose_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
