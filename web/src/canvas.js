// SPDX-License-Identifier: AGPL-3.0-or-later
// canvas.js - streams relation matrices through the fractal scheduler, and renders the result on a canvas.
import { optionsOf, show, whole } from './arrays.js';
import { compile, Instance, locateAll } from './module.js';

let instance;

/** Loads the module of the pictures; once, before the first FractalCanvas. wasm: as load() takes it. */
export async function init(options) {
    const { wasm = locateAll } = optionsOf(options, ['wasm']);
    instance ??= await Instance.create(await compile(wasm));
}

export default init;

/** The names of palettes. */
export function palettes() {
    const names = [];
    for (let name; (name = loaded().exports.palette_name(names.length)) !== 0;) names.push(instance.text(name));
    return names;
}

/** The module, for what is drawn. */
export function loaded() {
    if (instance === undefined) throw new Error('canvas: await init() first');
    return instance;
}

/** A ring of relations, and the one picture that is drawn of them. Nothing is allocated after it is made. */
export class FractalCanvas {
    #handle;
    #size;
    #shape;
    #image;
    #frame;

    /**
     * @param {number} capacity relations that the ring holds: the newest
     * @param {number} width of the picture, in pixels
     * @param {number} height of the picture
     * @param {{ rows?: number, cols?: number, palette?: string }} [options] the relations' shape, else height x width
     */
    constructor(capacity, width, height, options) {
        const { rows = height, cols = width, palette = 'aurora' } = optionsOf(options, ['rows', 'cols', 'palette']);
        const { exports } = loaded(), colours = palettes().indexOf(palette);
        if (colours < 0) throw new TypeError(`palette: ${show(palette)} is not one of ${palettes().join(', ')}`);
        for (const [name, value] of Object.entries({ capacity, width, height, rows, cols })) whole(value, name);
        this.#handle = exports.canvas_create(capacity, rows, cols, width, height, colours);
        if (this.#handle === 0) throw instance.failure();
        this.#size = [width, height];
        this.#shape = [rows, cols];
    }

    get #canvas() {
        if (this.#handle === 0) throw new Error('canvas: it has been freed');
        return this.#handle;
    }

    /** Copies a relation, rows x cols numbers, into the ring, where it displaces the oldest if there is no room. */
    push(relation, options) {
        const { coherence = 1, tension = 0, depth = 0 } = optionsOf(options, ['coherence', 'tension', 'depth']);
        const handle = this.#canvas, [rows, cols] = this.#shape, { exports } = instance;
        if (!(relation instanceof Float32Array)) throw new TypeError(`relation: expected a Float32Array, got ${show(relation)}`);
        if (relation.length !== rows * cols) throw new RangeError(`relation: has ${relation.length} elements, and not ${rows} x ${cols}`);
        const stride = exports.canvas_stride(handle), target = instance.view(Float32Array, exports.canvas_relation(handle), (rows - 1) * stride + cols);
        if (stride === cols) target.set(relation);
        else for (let row = 0; row < rows; row++) target.set(relation.subarray(row * cols, (row + 1) * cols), row * stride);
        instance.check(exports.canvas_push(handle, coherence, tension, whole(depth, 'depth')));
    }

    /** The values that get the first and the last colour; until this is called, each picture's own least and greatest. */
    range(low, high) {
        instance.check(instance.exports.canvas_range(this.#canvas, low, high));
    }

    /** Folds the ring and draws it: width x height pixels of red, green, blue and alpha, always in the same place. */
    refresh() {
        return this.#draw(false);
    }

    /** An empty ring leaves the pixels as they were created: transparent. */
    #draw(mayBeEmpty) {
        const handle = this.#canvas, { exports } = instance, status = exports.canvas_refresh(handle);
        if (!(mayBeEmpty && instance.isStatus(status, 'ST_E_STATE'))) instance.check(status);
        if (this.#image?.buffer !== instance.memory.buffer) {
            this.#image = instance.view(Uint8ClampedArray, exports.canvas_pixels(handle), this.#size[0] * this.#size[1] * 4);
            this.#frame = undefined;
        }
        return this.#image;
    }

    /** Draws onto a canvas element, or an OffscreenCanvas. An empty ring gives a transparent picture. */
    render(canvas) {
        const pixels = this.#draw(true);
        this.#frame ??= new ImageData(pixels, ...this.#size);
        canvas.getContext('2d').putImageData(this.#frame, 0, 0);
    }

    /** Draws into a texture of WebGPU, of format rgba8unorm and at least this size. */
    upload(device, texture) {
        const [width, height] = this.#size;
        device.queue.writeTexture({ texture }, this.#draw(true), { bytesPerRow: width * 4 }, [width, height]);
    }

    free() {
        if (this.#handle !== 0) instance.exports.canvas_free(this.#handle);
        this.#handle = 0;
    }
}
