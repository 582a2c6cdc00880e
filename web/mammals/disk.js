// SPDX-License-Identifier: AGPL-3.0-or-later
// disk.js - a hierarchy on the Poincare disk, drawn into one buffer of pixels. Nothing is allocated per picture.
import { distanceOf, drawnRadius, View } from './view.js';

const GROUPS = 10, LEAST_PART = 1 / 60; // of all nodes, for a colour of their own
/** How strongly what is outside the chosen tree is drawn; and the hyperbolic length of an arc's straight pieces. */
const FAINT = 0.25, STEP = 0.2;
const PAPER = Uint8Array.of(22, 24, 31, 255), GREY = [150, 154, 166], WHITE = Float32Array.of(255, 255, 255);
/** The half-width of the path to the root, and the radius of its nodes, in pixels. */
const PATH_HALF = 1.6, PATH_DOT = 5;
const COLOURS = [[244, 96, 84], [84, 168, 232], [104, 196, 104], [255, 152, 56], [176, 132, 236], [52, 196, 196], [240, 120, 188], [208, 172, 60],
    [128, 140, 248], [188, 140, 112]];

export class Disk {
    #x = 0;
    #y = 0;
    #strength = 1;
    #tint; // replaces the nodes' own colors while the path is drawn

    /** @param {Int32Array} parents the parent of each node, or -1 for a root. The image is `side` pixels square. */
    constructor(side, parents, root) {
        this.side = side;
        this.parents = parents;
        this.pixels = new Uint8ClampedArray(side * side * 4);
        this.whole = new Uint32Array(this.pixels.buffer);
        /** The pixel coordinates at which each node was last drawn: x and y, interleaved. */
        this.places = new Float32Array(2 * parents.length);
        this.view = new View(parents.length);
        const { order, sizes } = sizesOf(parents);
        this.sizes = sizes;
        /** The roots of the subtrees that get a color of their own. */
        this.heads = headsOf(parents, sizes, root);
        this.order = order.sort((a, b) => sizes[b] - sizes[a]); // what is fine is drawn above what is coarse
        this.widths = Float32Array.from(sizes, (size) => 0.9 + 0.45 * Math.log2(size));
        this.colours = coloursOf(parents, this.order, this.heads);
        /** 1 for each node of the highlighted subtree, and 0 for the others. */
        this.inTree = new Uint8Array(parents.length);
        this.choose(root);
    }

    /** Returns a node's children, the one with the largest subtree first. */
    kindsOf(node) {
        return this.order.filter((each) => this.parents[each] === node);
    }

    /** Highlights a node's subtree, or its parent's if the node is a leaf, and finds its `path`: the node, then its ancestors. */
    choose(node) {
        const { parents, inTree } = this, top = this.sizes[node] > 1 || parents[node] < 0 ? node : parents[node];
        for (const each of this.order) inTree[each] = each === top || inTree[parents[each]] === 1; // parents come first
        this.chosen = node;
        this.path = [];
        for (let each = node; each >= 0; each = parents[each]) this.path.push(each);
        this.tree = this.order.filter((each) => inTree[each]);
    }

    /** Draws the points, after going a share of the way to where the chosen tree is balanced. */
    draw(points, share = 1) {
        const { pixels, side, places, parents, order, widths, view, inTree } = this;
        this.whole.fill(new Uint32Array(PAPER.buffer)[0]);
        /** How far it is still to go. */
        this.left = view.approach(points, this.tree, share);
        for (const node of order) {
            this.#place(view.lifted[2 * node], view.lifted[2 * node + 1]);
            [places[2 * node], places[2 * node + 1]] = [this.#x, this.#y];
        }
        for (let inside = 0; inside < 2; inside++) {
            this.#strength = inside ? 1 : FAINT;
            for (const node of order) if (parents[node] >= 0 && inTree[parents[node]] === inside) this.#geodesic(node, parents[node], points);
            for (const node of order) if (inTree[node] === inside) this.#dot(places[2 * node], places[2 * node + 1], node, (1 + 0.7 * widths[node] + inside) * side / 900);
        }
        this.#tint = WHITE;
        for (const node of this.path) {
            if (parents[node] >= 0) this.#geodesic(node, parents[node], points);
            this.#dot(places[2 * node], places[2 * node + 1], node, PATH_DOT * side / 900);
        }
        this.#tint = undefined;
        return pixels;
    }

    /** Sets #x and #y to the pixel of a point of the hyperboloid. */
    #place(x, y) {
        const length = Math.sqrt(x * x + y * y), scale = length === 0 ? 0 : ((this.side / 2 - 6) * drawnRadius(Math.asinh(length))) / length;
        this.#x = this.side / 2 + scale * x;
        this.#y = this.side / 2 + scale * y;
    }

    /** On the hyperboloid the shortest way from u to v, of length d, is (sinh(d - t) u + sinh(t) v) / sinh(d). */
    #geodesic(from, to, points) {
        const { lifted } = this.view, { places } = this, length = distanceOf(points, from, to), whole = Math.sinh(length);
        const steps = Math.ceil(Math.min(length / STEP, Math.hypot(places[2 * from] - places[2 * to], places[2 * from + 1] - places[2 * to + 1])));
        let x = places[2 * from], y = places[2 * from + 1];
        for (let step = 1; step <= steps; step++) {
            const u = Math.sinh(length - (length * step) / steps) / whole, v = Math.sinh((length * step) / steps) / whole;
            this.#place(u * lifted[2 * from] + v * lifted[2 * to], u * lifted[2 * from + 1] + v * lifted[2 * to + 1]);
            this.#line(x, y, this.#x, this.#y, this.#tint ? PATH_HALF : this.widths[from] / 2, from);
            [x, y] = [this.#x, this.#y];
        }
    }

    /**
     * Draws an antialiased line of half-width `half`, in the node's color. It steps along the longer axis, and blends the pixels across the
     * line by their coverage. A column (or row) is drawn only if the line passes its center, so consecutive segments of an arc share no
     * pixel.
     */
    #line(x0, y0, x1, y1, half, node) {
        const isFlat = Math.abs(x1 - x0) >= Math.abs(y1 - y0), [a0, b0, a1, b1] = isFlat ? [x0, y0, x1, y1] : [y0, x0, y1, x1];
        if (a0 === a1) return;
        const slope = (b1 - b0) / (a1 - a0), reach = half * Math.sqrt(1 + slope * slope), share = this.#tint || this.widths[node] > 1 ? 0.7 : 0.22;
        for (let along = Math.ceil(Math.min(a0, a1) - 0.5), end = Math.max(a0, a1) - 0.5; along < end; along++) {
            const middle = b0 + slope * (along + 0.5 - a0);
            for (let at = Math.floor(middle - reach); at < middle + reach; at++) {
                const covered = Math.min(at + 1, middle + reach) - Math.max(at, middle - reach);
                this.#blend(isFlat ? along : at, isFlat ? at : along, node, share * covered);
            }
        }
    }

    #dot(x, y, node, size) {
        for (let row = Math.floor(y - size); row <= y + size; row++) {
            for (let column = Math.floor(x - size); column <= x + size; column++) {
                const away = Math.sqrt((column + 0.5 - x) ** 2 + (row + 0.5 - y) ** 2);
                if (away < size + 0.5) this.#blend(column, row, node, Math.min(1, size + 0.5 - away));
            }
        }
    }

    #blend(column, row, node, share) {
        if (column < 0 || row < 0 || column >= this.side || row >= this.side) return;
        const at = 4 * (row * this.side + column), { pixels } = this, colours = this.#tint ?? this.colours, first = this.#tint ? 0 : 3 * node;
        share *= this.#strength;
        pixels[at] += (colours[first] - pixels[at]) * share;
        pixels[at + 1] += (colours[first + 1] - pixels[at + 1]) * share;
        pixels[at + 2] += (colours[first + 2] - pixels[at + 2]) * share;
    }

    /** Returns the node that was drawn nearest to pixel (x, y), or -1 if none is closer than `within` pixels. */
    nearest(x, y, within = 12) {
        let best = -1, least = within * within;
        for (let node = 0; node < this.parents.length; node++) {
            const distance = (this.places[2 * node] - x) ** 2 + (this.places[2 * node + 1] - y) ** 2;
            if (distance < least) [best, least] = [node, distance];
        }
        return best;
    }
}

/** Returns `sizes`, the number of nodes in each node's subtree including itself, and `order`, all nodes with children before parents. */
function sizesOf(parents) {
    const waiting = new Int32Array(parents.length), sizes = new Int32Array(parents.length).fill(1), order = [];
    for (const parent of parents) if (parent >= 0) waiting[parent]++;
    parents.forEach((_, node) => waiting[node] === 0 && order.push(node));
    for (const node of order) { // which grows meanwhile
        const parent = parents[node];
        if (parent < 0) continue;
        sizes[parent] += sizes[node];
        if (--waiting[parent] === 0) order.push(parent);
    }
    return { order, sizes };
}

/**
 * Chooses up to GROUPS subtrees to color, and returns their roots. Starting from the whole tree, it repeatedly replaces the largest subtree
 * by those of its children that have at least LEAST_PART of all nodes.
 */
function headsOf(parents, sizes, root) {
    let heads = [root];
    for (;;) {
        const largest = heads.reduce((a, b) => (sizes[b] > sizes[a] ? b : a));
        const children = Array.from(parents.keys()).filter((node) => parents[node] === largest && sizes[node] >= LEAST_PART * parents.length);
        if (children.length === 0 || heads.length - 1 + children.length > GROUPS) return heads;
        heads = [...heads.filter((head) => head !== largest), ...children];
    }
}

/** order: parents before their children. */
function coloursOf(parents, order, heads) {
    const colours = new Float32Array(3 * parents.length);
    for (const node of order) {
        const group = heads.indexOf(node), parent = parents[node];
        colours.set(group >= 0 ? COLOURS[group] : parent >= 0 ? colours.subarray(3 * parent, 3 * parent + 3) : GREY, 3 * node);
    }
    return colours;
}
