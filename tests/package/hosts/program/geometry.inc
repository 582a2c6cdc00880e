/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* geometry.inc - every function of poincare.h and lorentz.h for one type. Includers define REAL, SHOW and OF(name). */

static void OF(use_ball)(void) {
    const REAL x[] = {(REAL)0.1, (REAL)0.2, (REAL)-0.3, (REAL)0.5}, y[] = {(REAL)0.3, (REAL)-0.1, (REAL)0.2, (REAL)0.4},
               v[] = {1, 2, -1, (REAL)0.5};
    REAL out[4];
    MUST(OF(st_poincare_project)(2, 2, -4.0, x, out));
    SHOW("project", out, 4);
    MUST(OF(st_poincare_add)(2, 2, -1.0, x, y, out));
    SHOW("add", out, 4);
    MUST(OF(st_poincare_exp)(2, 2, -1.0, x, v, out));
    SHOW("exp", out, 4);
    MUST(OF(st_poincare_log)(2, 2, -1.0, x, y, out));
    SHOW("log", out, 4);
    MUST(OF(st_poincare_conformal_factor)(2, 2, -1.0, x, out));
    SHOW("factor", out, 2);
    MUST(OF(st_poincare_distance)(2, 2, -1.0, x, y, out));
    SHOW("distance", out, 2);
    MUST(OF(st_poincare_transport)(2, 2, -1.0, x, y, v, out));
    SHOW("transport", out, 4);
    MUST(OF(st_poincare_gradient)(2, 2, -1.0, x, v, out));
    SHOW("gradient", out, 4);
    MUST(OF(st_poincare_midpoint)(2, 2, -1.0, x, NULL, out));
    SHOW("midpoint", out, 2);
}

static void OF(use_hyperboloid)(void) {
    const REAL x[] = {(REAL)0.1, (REAL)0.2, -3, (REAL)0.5}, y[] = {(REAL)0.3, -1, 2, 4}, v[] = {1, 2, -1, (REAL)0.5},
               ball[] = {(REAL)0.1, (REAL)0.2, 0, (REAL)0.5};
    REAL out[4];
    MUST(OF(st_lorentz_from_poincare)(2, 2, -1.0, ball, out));
    SHOW("from the ball", out, 4);
    MUST(OF(st_lorentz_to_poincare)(2, 2, -1.0, x, out));
    SHOW("to the ball", out, 4);
    MUST(OF(st_lorentz_height)(2, 2, -1.0, x, out));
    SHOW("height", out, 2);
    MUST(OF(st_lorentz_distance)(2, 2, -1.0, x, y, out));
    SHOW("distance", out, 2);
    MUST(OF(st_lorentz_exp)(2, 2, -1.0, x, v, out));
    SHOW("exp", out, 4);
    MUST(OF(st_lorentz_log)(2, 2, -1.0, x, y, out));
    SHOW("log", out, 4);
    MUST(OF(st_lorentz_transport)(2, 2, -1.0, x, y, v, out));
    SHOW("transport", out, 4);
    MUST(OF(st_lorentz_gradient)(2, 2, -1.0, x, v, out));
    SHOW("gradient", out, 4);
}
