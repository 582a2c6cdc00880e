// SPDX-License-Identifier: AGPL-3.0-or-later
// hierarchy.js - a hyperbolic embedding of a hierarchy, trained one epoch at a time.
import { optionsOf, show, whole } from './arrays.js';
import { loaded } from './canvas.js';

/**
 * Parses lines of the form "child<TAB>parent", skipping empty ones and those that start with #. Returns the distinct `names`, and `pairs`
 * of indices into them: child, parent, child, parent and so on.
 */
export function readPairs(text) {
    if (typeof text !== 'string') throw new TypeError(`text: expected a string, got ${show(text)}`);
    const numbers = new Map(), pairs = [];
    const number = (name) => {
        if (!numbers.has(name)) numbers.set(name, numbers.size);
        return numbers.get(name);
    };
    text.split(/\r?\n/).forEach((line, at) => {
        if (line === '' || line.startsWith('#')) return;
        const fields = line.split('\t');
        if (fields.length !== 2) throw new RangeError(`line ${at + 1}: expected a node, a tab and its parent, got ${show(line)}`);
        pairs.push(number(fields[0]), number(fields[1]));
    });
    return { names: [...numbers.keys()], pairs: Int32Array.from(pairs) };
}

export class Hierarchy {
    #instance = loaded();
    #context;
    #handle;
    #length;
    #points;

    /**
     * @param {number} nodes the number of nodes, which are numbered from 0
     * @param {Int32Array} pairs the edges as node numbers: child, parent, child, parent and so on
     */
    constructor(nodes, pairs, options) {
        const { dimension = 2, epochs = 300, seed = 1 } = optionsOf(options, ['dimension', 'epochs', 'seed']);
        if (!(pairs instanceof Int32Array) || pairs.length % 2)
            throw new TypeError('pairs: expected an Int32Array of alternating children and parents');
        for (const [name, value] of Object.entries({ nodes, dimension, epochs, seed })) whole(value, name);
        const instance = this.#instance, { exports } = instance;
        this.#context = exports.open(1);
        const [address] = instance.lay([pairs.byteLength]);
        instance.view(Int32Array, address, pairs.length).set(pairs);
        this.#handle = this.#context && exports.embedding_open(this.#context, nodes, pairs.length / 2, address, dimension, epochs, seed);
        if (this.#handle === 0) {
            const failure = instance.failure();
            exports.close(this.#context);
            throw failure;
        }
        this.#length = nodes * dimension;
    }

    /** Trains one epoch, and returns whether more epochs remain. */
    next() {
        this.#used();
        const more = this.#instance.exports.embedding_next(this.#handle);
        if (more < 0) this.#instance.check(more);
        return more === 1;
    }

    /** The current embedding in the Poincare ball, as nodes x dimension floats. It is a view, not a copy, so training updates it. */
    get points() {
        this.#used();
        if (this.#points?.buffer !== this.#instance.memory.buffer) {
            this.#points = this.#instance.view(Float32Array, this.#instance.exports.embedding_points(this.#handle), this.#length);
        }
        return this.#points;
    }

    #used() {
        if (this.#handle === 0) throw new Error('hierarchy: it has been freed');
    }

    free() {
        if (this.#handle === 0) return;
        this.#instance.exports.embedding_close(this.#handle);
        this.#instance.exports.close(this.#context);
        this.#handle = 0;
    }
}
