// SPDX-License-Identifier: AGPL-3.0-or-later
// view.js - from where the hyperbolic plane is looked at. Points are pairs of numbers in the Poincare disk.

const TURNS = 12;

/** The disk itself has tanh(d / 2), which puts nearly all of a trained map on the rim. */
export const drawnRadius = (distance) => Math.tanh(distance / 10);

export function distanceOf(points, a, b) {
    const ax = points[2 * a], ay = points[2 * a + 1], bx = points[2 * b], by = points[2 * b + 1];
    return 2 * Math.asinh(Math.hypot(ax - bx, ay - by) / Math.sqrt((1 - ax * ax - ay * ay) * (1 - bx * bx - by * by)));
}

/** A point a, which is moved to the middle by (z - a) / (1 - conj(a) z): that keeps all distances. */
class Middle {
    x = 0;
    y = 0;
    /** What lift found. */
    liftedX = 0;
    liftedY = 0;

    /** Moves a point to w, and from there to the hyperboloid: 2 w / (1 - |w|^2), whose length is the sinh of its distance. */
    lift(x, y) {
        const px = x - this.x, py = y - this.y, qx = 1 - (this.x * x + this.y * y), qy = this.y * x - this.x * y;
        const scale = 2 / ((1 - this.x * this.x - this.y * this.y) * (1 - x * x - y * y));
        this.liftedX = scale * (px * qx + py * qy);
        this.liftedY = scale * (py * qx - px * qy);
    }

    /** Goes as far as (x, y) is long, in its direction as it is seen from here. */
    go(x, y) {
        const length = Math.hypot(x, y), scale = length === 0 ? 0 : Math.tanh(length / 2) / length, wx = scale * x, wy = scale * y;
        const px = wx + this.x, py = wy + this.y, qx = 1 + this.x * wx + this.y * wy, qy = this.x * wy - this.y * wx, square = qx * qx + qy * qy;
        [this.x, this.y] = [(px * qx + py * qy) / square, (py * qx - px * qy) / square];
    }

    /**
     * Goes towards where the nodes pull as much to each side: their conformal barycentre (Douady and Earle, 1986). The first pulls a little
     * more, since two alone are balanced anywhere between them.
     */
    balance(points, nodes) {
        for (let turn = 0; turn < TURNS; turn++) {
            let x = 0, y = 0;
            for (const node of nodes) {
                this.lift(points[2 * node], points[2 * node + 1]);
                const height = Math.sqrt(1 + this.liftedX ** 2 + this.liftedY ** 2) / (node === nodes[0] ? 1.3 : 1);
                x += this.liftedX / height;
                y += this.liftedY / height;
            }
            this.go(x / nodes.length, y / nodes.length);
        }
    }
}

export class View {
    #middle = new Middle();
    #goal = new Middle();

    constructor(count) {
        /** The points on the hyperboloid, as they are seen. */
        this.lifted = new Float64Array(2 * count);
    }

    /** Goes a share of the way to where some nodes are balanced, and gives how far that was. */
    approach(points, nodes, share) {
        const middle = this.#middle, goal = this.#goal;
        for (let turn = share === 1 ? 10 : 1; turn > 0; turn--) goal.balance(points, nodes);
        middle.lift(goal.x, goal.y);
        const length = Math.hypot(middle.liftedX, middle.liftedY), distance = Math.asinh(length);
        if (length > 0) middle.go((share * distance * middle.liftedX) / length, (share * distance * middle.liftedY) / length);
        for (let at = 0; at < points.length; at += 2) {
            middle.lift(points[at], points[at + 1]);
            this.lifted[at] = middle.liftedX;
            this.lifted[at + 1] = middle.liftedY;
        }
        return distance;
    }
}
