/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * session.c - see session.h.
 *
 * R handles an interrupt with a long jump, which must not cross the library while its threads run. So the cancellation callback stops
 * the jump, the library returns, and end_call resumes the jump.
 */
#include "session.h"

#include <setjmp.h>
#include <stdlib.h>
#include <strings.h>

#include <R_ext/Utils.h>

static st_context *context;
static int32_t available_threads; /* the library's default, as of the first call */
static library_call *current;

static SEXP check_interrupt(void *unused) {
    (void)unused;
    R_CheckUserInterrupt();
    return R_NilValue;
}

static void stop_jump(void *target, Rboolean is_jumping) {
    if (is_jumping) longjmp(*(jmp_buf *)target, 1);
}

/* The library calls this only on the thread that called it, which is R's. */
static int32_t is_interrupted(void *unused) {
    (void)unused;
    jmp_buf target;
    if (setjmp(target) != 0)
        current->is_unwinding = 1;
    else
        R_UnwindProtect(check_interrupt, NULL, stop_jump, &target, current->continuation);
    return current->is_unwinding;
}

static int is_cran_check(void) {
    const char *limit = getenv("_R_CHECK_LIMIT_CORES_"), *package = getenv("_R_CHECK_PACKAGE_NAME_");
    if (package != NULL && *package != '\0') return 1;
    return limit != NULL && *limit != '\0' && strcasecmp(limit, "false") != 0;
}

static int32_t thread_limit(void) {
    enum { MAX_THREADS = 4096, CRAN_THREADS = 2 };
    SEXP option = Rf_GetOption1(Rf_install("spiraltorch.threads"));
    double limit = Rf_isNull(option) ? MAX_THREADS : 0;
    if ((Rf_isReal(option) || Rf_isInteger(option)) && XLENGTH(option) == 1) limit = Rf_asReal(option);
    if (!(limit >= 1 && limit <= MAX_THREADS && limit == (int32_t)limit))
        Rf_error("'options(spiraltorch.threads)' must be an integer from 1 to %d", MAX_THREADS);
    const int32_t threads = limit < available_threads ? (int32_t)limit : available_threads;
    return threads > CRAN_THREADS && is_cran_check() ? CRAN_THREADS : threads;
}

static void replace_context(int32_t threads) {
    const st_context_options options = {.struct_size = sizeof options, .threads = threads, .stops = is_interrupted};
    st_context *created = NULL;
    if (st_context_create(&options, &created) != ST_OK) Rf_error("%s", st_last_message());
    st_context_destroy(context);
    context = created;
}

st_context *begin_call(library_call *call) {
    if (context == NULL) {
        replace_context(0);
        available_threads = st_context_threads(context);
    }
    /* The context carries the limit, because not every function of the library takes one. It must outlive an outer call. */
    const int32_t threads = thread_limit();
    if (threads != st_context_threads(context) && current == NULL) replace_context(threads);
    *call = (library_call){.outer = current, .continuation = PROTECT(R_MakeUnwindCont())};
    current = call;
    return context;
}

void end_call(library_call *call, st_status status) {
    current = call->outer;
    if (call->is_unwinding) R_ContinueUnwind(call->continuation);
    UNPROTECT(1);
    if (status != ST_OK) Rf_error("%s", st_last_message());
}

SEXP close_session(void) {
    st_context_destroy(context);
    context = NULL;
    return R_NilValue;
}
