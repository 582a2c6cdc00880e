// SPDX-License-Identifier: AGPL-3.0-or-later
// canvas.js - streams relation matrices through the fractal scheduler, and renders the result on a canvas.
import { optionsOf, show, whole } from './arrays.js';
import { compile, Instance, locateAll } from './module.js';

let instance;

/** Loads the WebAssembly module. Await it before creating a FractalCanvas. options.wasm overrides the module, as in load(). */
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

/** Returns the WebAssembly instance that init() loaded. Throws if init() has not finished. */
export function loaded() {
    if (instance === undefined) throw new Error('canvas: await init() first');
    return instance;
}

/** A ring buffer of relation matrices, and the image that is rendered from their blend. All memory is allocated in the constructor. */
export class FractalCanvas {
    #handle;
    #size;
    #shape;
    #image;
    #frame;

    /**
     * @param {number} capacity how many relations the ring buffer holds
     * @param {number} width the image's width in pixels
     * @param {number} height the image's height in pixels
     * @param {{ rows?: number, cols?: number, palette?: string }} [options] rows x cols is a relation's shape, height x width by default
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

    /** Copies a relation, a Float32Array of rows x cols elements, into the ring buffer. If that is full, the oldest is dropped. */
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

    /** Sets the values that map to the palette's first and last color. By default, each frame uses its own minimum and maximum. */
    range(low, high) {
        instance.check(instance.exports.canvas_range(this.#canvas, low, high));
    }

    /** Blends the buffered relations, and returns the image as width x height RGBA pixels. Each call overwrites the same memory. */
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

    /** Renders into a WebGPU texture, which must have the format rgba8unorm and be at least as large as the image. */
    upload(device, texture) {
        const [width, height] = this.#size;
        device.queue.writeTexture({ texture }, this.#draw(true), { bytesPerRow: width * 4 }, [width, height]);
    }

    free() {
        if (this.#handle !== 0) instance.exports.canvas_free(this.#handle);
        this.#handle = 0;
    }
}
