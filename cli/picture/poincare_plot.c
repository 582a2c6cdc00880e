/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* poincare_plot.c - draws a hierarchy on the Poincare disk: groups, geodesics and labels. */
#include "poincare_plot.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "png_file.h"
#include "rasterizer.h"
#include "spiraltorch/poincare.h"
#include "spiraltorch/status.h"

enum { SIDE = 1200, GROUPS = 10, MAX_NAMES = 2 * GROUPS };

static const char font[] = "/usr/share/fonts/truetype/dejavu/DejaVuSans-Bold.ttf";
static const colour paper = {0.985f, 0.98f, 0.965f, 1}, disk = {1, 1, 1, 1}, rim = {0.25f, 0.27f, 0.32f, 1};

/* The color of each group of nodes. Entry 0 is the gray for nodes that belong to no group. */
static const colour colours[GROUPS + 1] = {{0.55f, 0.57f, 0.62f, 1}, {0.84f, 0.15f, 0.16f, 1}, {0.12f, 0.47f, 0.71f, 1},
                                           {0.17f, 0.63f, 0.17f, 1}, {1.00f, 0.50f, 0.05f, 1}, {0.58f, 0.35f, 0.78f, 1},
                                           {0.00f, 0.62f, 0.62f, 1}, {0.89f, 0.35f, 0.66f, 1}, {0.62f, 0.47f, 0.05f, 1},
                                           {0.35f, 0.40f, 0.85f, 1}, {0.50f, 0.30f, 0.20f, 1}};

typedef struct picture {
    const disk_hierarchy *from;
    float *places;  /* the (x, y) position of each node in the unit disk */
    int64_t *sizes; /* the number of nodes in each node's subtree, including the node itself */
    int64_t *order; /* node indices: children before parents after count_subtrees, and by decreasing subtree size after sort_nodes */
    int *groups;    /* each node's group, as an index into `colours` */
    int64_t heads[GROUPS];
    int group_count;
    int64_t named[MAX_NAMES]; /* the root, the heads, and large branches between them */
    int name_count;
} picture;

/*
 * Computes the size of each node's subtree, bottom-up. A node is appended to of->order once all of its children have been processed, and
 * its size is then added to its parent's.
 */
static void count_subtrees(picture *of) {
    const int64_t count = of->from->count, *parents = of->from->parents;
    int64_t used = 0;
    /* The number of unprocessed children of each node. This borrows of->groups, which is all zeros both before and afterward. */
    int *waiting = of->groups;
    for (int64_t i = 0; i < count; i++) {
        of->sizes[i] = 1;
        if (parents[i] >= 0) waiting[parents[i]]++;
    }
    for (int64_t i = 0; i < count; i++)
        if (waiting[i] == 0) of->order[used++] = i;
    for (int64_t at = 0; at < used; at++) {
        const int64_t up = parents[of->order[at]];
        if (up < 0) continue;
        of->sizes[up] += of->sizes[of->order[at]];
        if (--waiting[up] == 0) of->order[used++] = up;
    }
}

/* Finds the largest children of a node, or roots for -1, largest first. Beyond the root's children, small parts of the tree are left out.
 */
static int find_children(const picture *of, int64_t node, int64_t children[GROUPS]) {
    const int is_top = node >= 0 && of->from->parents[node] < 0 && of->group_count == 1;
    int found = 0;
    for (int64_t i = 0; i < of->from->count; i++) {
        if (of->from->parents[i] != node || (!is_top && of->sizes[i] * 60 < of->from->count)) continue;
        if (found == GROUPS && of->sizes[i] <= of->sizes[children[GROUPS - 1]]) continue;
        int at = found < GROUPS ? found++ : GROUPS - 1;
        for (; at > 0 && of->sizes[children[at - 1]] < of->sizes[i]; at--) children[at] = children[at - 1];
        children[at] = i;
    }
    return found;
}

/*
 * Chooses up to GROUPS subtrees to color. Starts with the roots, and repeatedly replaces the largest subtree by those of its children,
 * while the result fits in GROUPS. Nodes outside the chosen subtrees, such as those of very small branches, stay gray.
 */
static void choose_groups(picture *of) {
    const int64_t count = of->from->count;
    of->group_count = find_children(of, -1, of->heads);
    while (of->group_count > 0 && of->group_count < GROUPS) {
        int largest = 0;
        int64_t children[GROUPS] = {0};
        for (int i = 1; i < of->group_count; i++)
            if (of->sizes[of->heads[i]] > of->sizes[of->heads[largest]]) largest = i;
        const int found = find_children(of, of->heads[largest], children);
        if (found == 0 || of->group_count - 1 + found > GROUPS) break;
        if (of->name_count < MAX_NAMES - GROUPS) of->named[of->name_count++] = of->heads[largest];
        of->heads[largest] = of->heads[--of->group_count];
        for (int i = 0; i < found; i++) of->heads[of->group_count++] = children[i];
    }
    for (int group = 0; group < of->group_count; group++) {
        of->groups[of->heads[group]] = group + 1;
        of->named[of->name_count++] = of->heads[group];
    }
    for (int64_t at = count; at-- > 0;) { /* parents first */
        const int64_t node = of->order[at], up = of->from->parents[node];
        if (of->groups[node] == 0 && up >= 0) of->groups[node] = of->groups[up];
    }
}

/*
 * Fills of->places with the points, translated so that the root of the largest tree is at the center, and scaled to the unit disk. The
 * translation is a Mobius addition of the negated root, which preserves hyperbolic distances.
 */
static st_status centre(picture *of, const st_tensor *points, double curvature) {
    const int64_t count = of->from->count;
    const double root = sqrt(-curvature);
    int64_t middle = 0;
    for (int64_t i = 0; i < count; i++)
        if (of->from->parents[i] < 0 && of->sizes[i] > of->sizes[middle]) middle = i;
    float *opposite = malloc((size_t)count * 2 * sizeof *opposite);
    if (opposite == NULL) return ST_E_MEMORY;
    for (int64_t i = 0; i < 2 * count; i++) opposite[i] = -st_tensor_data(points)[2 * middle + i % 2];
    const st_status status = st_poincare_add_f32(count, 2, curvature, opposite, st_tensor_data(points), of->places);
    for (int64_t i = 0; i < 2 * count; i++) of->places[i] *= (float)root;
    free(opposite);
    return status;
}

static void place(const float *point, double at[2]) {
    at[0] = SIDE / 2.0 + 0.475 * SIDE * (double)point[0];
    at[1] = SIDE / 2.0 - 0.475 * SIDE * (double)point[1];
}

/*
 * Draws the geodesic between two points, which is an arc of the circle through them that meets the disk's boundary at right angles. The
 * circle's center c satisfies 2 <c, p> = 1 + |p|^2 for both p = u and p = v. If u and v are nearly collinear with the origin, the circle is
 * huge, and a straight line is drawn instead.
 */
static void draw_geodesic(strokes *on, const float *u, const float *v, double width, colour ink) {
    const double ux = (double)u[0], uy = (double)u[1], vx = (double)v[0], vy = (double)v[1];
    const double across = 2 * (ux * vy - uy * vx), uu = 1 + ux * ux + uy * uy, vv = 1 + vx * vx + vy * vy;
    double a[2], b[2], middle[2] = {0, 0}, radius = 0;
    place(u, a);
    place(v, b);
    if (fabs(across) > 1e-4) {
        const float around[2] = {(float)((uu * vy - vv * uy) / across), (float)((vv * ux - uu * vx) / across)};
        place(around, middle);
        radius = hypot(a[0] - middle[0], a[1] - middle[1]);
    }
    strokes_arc(on, a, b, middle, radius, width, ink);
}

/* The sort key of a node: by decreasing subtree size, with ties broken by increasing node index. */
typedef struct sized_node {
    int64_t size, node;
} sized_node;

static int compare_nodes(const void *a, const void *b) {
    const sized_node *one = a, *other = b;
    if (one->size != other->size) return one->size > other->size ? -1 : 1;
    return one->node < other->node ? -1 : 1;
}

static int sort_nodes(picture *of) {
    const int64_t count = of->from->count;
    sized_node *nodes = malloc((size_t)count * sizeof *nodes);
    if (nodes == NULL) return 0;
    for (int64_t i = 0; i < count; i++) nodes[i] = (sized_node){of->sizes[i], i};
    qsort(nodes, (size_t)count, sizeof *nodes, compare_nodes);
    for (int64_t i = 0; i < count; i++) of->order[i] = nodes[i].node;
    free(nodes);
    return 1;
}

/* Draws the edges, and then a dot for each node. Edges of large subtrees are thicker, and are drawn first so as not to hide thin ones. */
static void draw_nodes(strokes *on, const picture *of) {
    const int64_t count = of->from->count, *parents = of->from->parents;
    for (int64_t at = 0; at < count; at++) {
        const int64_t i = of->order[at];
        if (parents[i] < 0) continue;
        colour line = colours[of->groups[i]];
        line.alpha = of->sizes[i] > 1 ? 0.75f : 0.4f;
        draw_geodesic(on, of->places + 2 * i, of->places + 2 * parents[i], 0.8 + 0.5 * log2((double)of->sizes[i]), line);
    }
    for (int64_t i = 0; i < count; i++) {
        double at[2];
        place(of->places + 2 * i, at);
        strokes_dot(on, at, 1.6 + 0.7 * log2((double)of->sizes[i]), colours[of->groups[i]]);
    }
}

/* Names stand beside their nodes and inside the image, where they cover the fewest other names and named nodes. */
static void draw_names(strokes *on, const picture *of) {
    double taken[2 * MAX_NAMES][4]; /* left, top, right, bottom */
    for (int i = 0; i < of->name_count; i++) {
        double at[2];
        place(of->places + 2 * of->named[i], at);
        memcpy(taken[i], (double[]){at[0] - 2, at[1] - 2, at[0] + 2, at[1] + 2}, sizeof taken[i]);
    }
    const double height = SIDE / 48.0;
    for (int i = 0; i < of->name_count; i++) {
        char text[DISK_NAME];
        double node[2], best[2] = {0, 0}, least = INFINITY;
        const char *name = of->from->name(of->from->user, of->named[i], text);
        place(of->places + 2 * of->named[i], node);
        const double half = strokes_text_width(on, height, name) / 2 + 4;
        for (int way = 0; way < 64; way++) {
            const int ring = 1 + way / 16;
            const double away = height * ring, turn = way % 16 * 0.3927;
            const double at[2] = {fmax(half, fmin(SIDE - half, node[0] + (away + half) * cos(turn))),
                                  fmax(height, fmin(SIDE - height, node[1] + away * sin(turn)))};
            double cost = away / height + (hypot(at[0] - SIDE / 2.0, at[1] - SIDE / 2.0) + half > 0.5 * SIDE ? 50 : 0);
            for (int other = 0; other < of->name_count + i; other++) {
                const double wide = fmin(at[0] + half, taken[other][2]) - fmax(at[0] - half, taken[other][0]);
                const double high = fmin(at[1] + height, taken[other][3]) - fmax(at[1] - height, taken[other][1]);
                if (wide > 0 && high > 0) cost += 10 + wide * high / (height * height);
            }
            if (cost >= least) continue;
            least = cost;
            memcpy(best, at, sizeof best);
        }
        const double box[4] = {best[0] - half, best[1] - height, best[0] + half, best[1] + height};
        memcpy(taken[of->name_count + i], box, sizeof box);
        const colour of_group = of->groups[of->named[i]] > 0 ? colours[of->groups[of->named[i]]] : rim;
        strokes_text(on, best, height, name, (colour){0.7f * of_group.red, 0.7f * of_group.green, 0.7f * of_group.blue, 1}, disk);
    }
}

/* Renders the whole plot into `pixels`, as RGBA with 4 bytes per pixel. Returns 1, or 0 with an error message in `why`. */
static int draw(picture *of, const st_tensor *points, double curvature, unsigned char *pixels, char why[PNG_FILE_WHY]) {
    const double middle[2] = {SIDE / 2.0, SIDE / 2.0};
    strokes on = {0};
    int good = 0;
    count_subtrees(of);
    choose_groups(of);
    if (centre(of, points, curvature) != ST_OK) {
        snprintf(why, PNG_FILE_WHY, "%s", st_last_message());
    } else if (!sort_nodes(of) || !strokes_open(&on, SIDE, SIDE, paper, font)) {
        snprintf(why, PNG_FILE_WHY, "no memory for the plot");
    } else {
        strokes_dot(&on, middle, 0.475 * SIDE + 2, rim);
        strokes_dot(&on, middle, 0.475 * SIDE, disk);
        draw_nodes(&on, of);
        draw_names(&on, of);
        strokes_read(&on, pixels);
        good = 1;
    }
    strokes_close(&on);
    return good;
}

int disk_picture_write(const char *path, const disk_hierarchy *from, const st_tensor *points, double curvature, char why[PNG_FILE_WHY]) {
    const size_t count = (size_t)from->count;
    picture of = {.from = from,
                  .places = malloc(count * 2 * sizeof *of.places),
                  .sizes = malloc(count * sizeof *of.sizes),
                  .order = calloc(count, sizeof *of.order),
                  .groups = calloc(count, sizeof *of.groups)};
    unsigned char *pixels = malloc((size_t)SIDE * SIDE * 4);
    int good = of.places != NULL && of.sizes != NULL && of.order != NULL && of.groups != NULL && pixels != NULL;
    if (good)
        good = draw(&of, points, curvature, pixels, why) && png_file_write(path, SIDE, SIDE, pixels, why);
    else
        snprintf(why, PNG_FILE_WHY, "no memory for the plot");
    free(pixels);
    free(of.places);
    free(of.sizes);
    free(of.order);
    free(of.groups);
    return good;
}
