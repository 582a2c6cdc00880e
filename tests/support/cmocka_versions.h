/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cmocka_versions.h - lets the tests compile with cmocka 1 and 2. The build includes it before every file that may use cmocka. */
#ifndef ST_TEST_CMOCKA_VERSIONS_H
#define ST_TEST_CMOCKA_VERSIONS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Version 2 takes this name, which tests give to their own functions. */
#undef stop
#define stop stop

/* Version 2 deprecates assert_in_range, but version 1.1.5 lacks its successors. */
#undef CMOCKA_DEPRECATION_WARNING
#define CMOCKA_DEPRECATION_WARNING(message)

#endif
