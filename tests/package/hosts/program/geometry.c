/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* geometry.c - hyperbolic space as a ball and as a hyperboloid, in floats and in doubles. */
#include "show.h"

#define REAL float
#define SHOW show_float
#define OF(name) name##_f32
#include "geometry.inc"
#undef REAL
#undef SHOW
#undef OF
#define REAL double
#define SHOW show_double
#define OF(name) name##_f64
#include "geometry.inc"

void use_geometry(void) {
    const float x[] = {0.1f, 0.2f, 3, 4}, y[] = {0.2f, 0.1f, 0, 0.5f};
    st_tensor *a = NULL, *b = NULL, *inside = NULL;
    double distance = 0;
    use_ball_f32();
    use_ball_f64();
    use_hyperboloid_f32();
    use_hyperboloid_f64();
    MUST(st_tensor_from_data(NULL, 2, 2, x, &a));
    MUST(st_tensor_from_data(NULL, 2, 2, y, &b));
    MUST(st_tensor_create(NULL, 2, 2, &inside));
    MUST(st_tensor_project_to_poincare(a, -1.0, inside));
    show_tensor("inside", inside);
    MUST(st_tensor_hyperbolic_distance(b, b, -1.0, &distance));
    show_one("from itself", distance);
    st_tensor_destroy(a);
    st_tensor_destroy(b);
    st_tensor_destroy(inside);
}
