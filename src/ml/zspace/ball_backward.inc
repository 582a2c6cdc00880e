/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ball_backward.inc - a template for one row's gradient of a ball operation. REAL is the type, and F(name) appends its suffix. */

/*
 * Adds the gradients of x and y to dx and dy, either of which may be NULL. g is the upstream gradient, a scalar for a distance. x is NULL
 * for the origin.
 */
static void F(back_row)(st_ball_map map, const st_ball *ball, size_t cols, const REAL *x, const REAL *y, const REAL *g, REAL *dx,
                        REAL *dy) {
    const double c = ball->c, sign = map == ST_BALL_LOG || map == ST_BALL_DISTANCE ? -1 : 1;
    double x_square = 0, y_square = 0, between = 0, along_x = 0, along_y = 0, along_way = 0, reach = 0, reach_slope = 0;
    for (size_t j = 0; j < cols; j++) {
        x_square += x == NULL ? 0 : (double)x[j] * (double)x[j];
        y_square += (double)y[j] * (double)y[j];
    }
    const st_ball_point from = x == NULL ? (st_ball_point){0, 1} : st_ball_place(ball, x_square);
    st_ball_point to = st_ball_place(ball, y_square);
    const double z = c * y_square / (from.gap * from.gap);
    /* The exponential map of a tangent vector y at x is the Moebius sum of x and w = y * reach / gap(x). `to` then describes w. */
    if (map == ST_BALL_EXP) {
        const double height = cosh(fmin(sqrt(z), 300));
        reach = st_ball_reach(z, &reach_slope);
        to = (st_ball_point){reach / from.gap, fmax(1 / (height * height), ball->least_gap)};
    }
    for (size_t j = 0; j < cols; j++) {
        const double here = x == NULL ? 0 : from.scale * (double)x[j], there = to.scale * (double)y[j], way = here + sign * there;
        const double each = map == ST_BALL_DISTANCE ? 0 : (double)g[j];
        between += way * way;
        along_x += each * here;
        along_y += each * there;
        along_way += way * (double)y[j];
    }
    between *= c;
    const st_ball_slopes by = map == ST_BALL_DISTANCE ? st_ball_distance_slopes(between, from.gap, to.gap, ball->root, (double)g[0])
                              : map == ST_BALL_LOG    ? st_ball_log_slopes(between, from.gap, to.gap, along_x, along_y)
                                                      : st_ball_add_slopes(between, from.gap, to.gap, along_x, along_y);
    /* For the exponential map, w also depends on the norm of y and on the gap of x, which adds a chain-rule term for each. */
    double by_length = 0, by_gap = by.by_gap_x, of_y = 1;
    if (map == ST_BALL_EXP) {
        const double along = to.scale > 0 ? by.of_y * along_y / to.scale : 0;
        const double moved = along + 2 * c * (by.by_between * along_way - by.by_gap_y * to.scale * y_square);
        by_length = 2 * c * moved * reach_slope / (from.gap * from.gap * from.gap);
        by_gap -= moved * (reach + 2 * reach_slope * z) / (from.gap * from.gap);
        of_y = to.scale;
    }
    for (size_t j = 0; j < cols; j++) {
        const double here = x == NULL ? 0 : from.scale * (double)x[j], there = to.scale * (double)y[j], way = here + sign * there;
        const double each = map == ST_BALL_DISTANCE ? 0 : (double)g[j];
        if (dx != NULL) dx[j] += (REAL)(by.of_x * each + 2 * c * (by.by_between * way - by_gap * here));
        if (dy != NULL)
            dy[j] +=
                (REAL)(of_y * (by.of_y * each + 2 * c * (by.by_between * sign * way - by.by_gap_y * there)) + by_length * (double)y[j]);
    }
}
