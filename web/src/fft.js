// SPDX-License-Identifier: AGPL-3.0-or-later
// fft.js - FFTs of typed arrays. Complex numbers are interleaved, real part first. The first call fetches the WebAssembly module.
import { arrayOf, flag, optionsOf, product, shapeOf, show, whole, word, wrongType } from './arrays.js';
import { closed, compile, Instance } from './module.js';

/** Forms and norms of include/spiraltorch/fft.h. */
const COMPLEX = 0, REAL = 1;
export const norms = ['backward', 'ortho', 'forward'];
const shared = ['axes', 'norm'];
const MOST_AXES = 8;
/** The capacity of the LRU cache of FFT plans, with their twiddle tables. */
const MOST_KEPT = 8;

/** Validates an FFT's input and options. Returns its data, dtype and shape, the nonnegative axes to transform, and the norm's number. */
function signalOf(x, isComplex, { axes = -1, norm = 'backward' }) {
    const { data, dtype, shape: given } = arrayOf(x), declared = Array.isArray(x) && given.length === 1 ? undefined : given;
    if (dtype.name !== 'f32' && dtype.name !== 'f64') throw wrongType('x', 'a Float32Array or a Float64Array', data);
    if (isComplex && data.length % 2) throw new RangeError(`x: has ${data.length} elements, and complex numbers are pairs; rfft takes real ones`);
    const length = isComplex ? data.length / 2 : data.length;
    shapeOf(declared, length, 'x');
    const shape = declared ? [...declared] : [length];
    if (shape.length > MOST_AXES) throw new RangeError(`x.shape: has ${shape.length} axes, and a transform takes at most ${MOST_AXES}`);
    const along = [axes].flat().map((axis) => whole(axis, 'axes') + (axis < 0 ? shape.length : 0));
    const wrong = along.findIndex((axis, at) => axis < 0 || axis >= shape.length || along.indexOf(axis) !== at);
    if (wrong >= 0 || along.length === 0) {
        throw new RangeError(
            `axes: expected distinct axes among the ${shape.length} that x has, got ${along.length ? show(String(axes)) : 'none'}`);
    }
    return { data, dtype, shape, axes: along, norm: word(norm, norms, 'norm'), inverse: false };
}

const withSize = (shape, axis, size) => shape.map((own, at) => (at === axis ? size : own));

/** A WebAssembly instance that runs FFTs, with a cache of the most recently used plans. */
class Transformer {
    #instance;
    #context;
    #kept = new Map();

    static async open({ wasm, table }) {
        const made = new Transformer(), instance = (made.#instance = await Instance.create(await compile(wasm)));
        made.#context = instance.address(instance.exports.open(1));
        if (table !== undefined) instance.useTable(made.#context, table);
        return made;
    }

    #transform({ form, inverse, norm, dtype, sizes, axes }) {
        const key = [form, inverse, norm, dtype.number, sizes.join('x'), axes].join(), { exports } = this.#instance;
        let handle = this.#kept.get(key);
        this.#kept.delete(key);
        if (handle === undefined) {
            const numbers = Int32Array.of(...sizes, ...axes), [address] = this.#instance.lay([numbers.byteLength]);
            this.#instance.put(numbers, address);
            handle = this.#instance.address(exports.fft_open(this.#context, form, inverse, norm, dtype.number, sizes.length, axes.length, address));
        }
        this.#kept.set(key, handle);
        if (this.#kept.size > MOST_KEPT) {
            const [oldest, unused] = this.#kept.entries().next().value;
            this.#kept.delete(oldest);
            exports.fft_close(unused);
        }
        return handle;
    }

    run(asked) {
        const instance = this.#instance, { data, dtype, shape, parts } = asked, length = parts * product(shape);
        return instance.within(() => {
            const handle = this.#transform(asked), bytes = instance.exports.fft_workspace(handle);
            const [input, output, workspace] = instance.lay([data.length * dtype.size, length * dtype.size, bytes]);
            instance.view(dtype.Type, input, data.length).set(data);
            instance.check(instance.exports.fft_run(handle, input, output, workspace, bytes));
            return { data: instance.take(dtype.Type, output, length), shape };
        });
    }
}

/** An engine's FFT methods. The input is used or copied before the first await, so the caller may reuse its arrays right after a call. */
export class Transforms {
    #source;
    #opening;
    #opened;

    /** `source` is { wasm, table }: the module to load on the first call, and an optional tuning table. */
    constructor(source) {
        this.#source = source;
    }

    async fft(x, options) {
        const { inverse = false, ...rest } = optionsOf(options, [...shared, 'inverse']), asked = signalOf(x, true, rest);
        return this.#run({ ...asked, form: COMPLEX, inverse: flag(inverse, 'inverse'), sizes: asked.shape, parts: 2 });
    }

    async rfft(x, options) {
        const asked = signalOf(x, false, optionsOf(options, shared)), last = asked.axes.at(-1), { shape } = asked;
        return this.#run({ ...asked, form: REAL, sizes: shape, shape: withSize(shape, last, Math.floor(shape[last] / 2) + 1), parts: 2 });
    }

    async irfft(x, options) {
        const { length, ...rest } = optionsOf(options, [...shared, 'length']), asked = signalOf(x, true, rest), last = asked.axes.at(-1);
        const had = asked.shape[last], size = whole(length ?? Math.max(2 * (had - 1), 1), 'length');
        if (size < 1 || Math.floor(size / 2) + 1 !== had) {
            throw new RangeError(`length: ${size} numbers have ${Math.floor(size / 2) + 1} results, and x has ${had}`);
        }
        const shape = withSize(asked.shape, last, size);
        return this.#run({ ...asked, form: REAL, inverse: true, sizes: shape, shape, parts: 1 });
    }

    /** Makes later calls reject. Calls that are already in progress still finish. */
    close() {
        this.#source = this.#opened = undefined;
    }

    async #run(asked) {
        if (this.#source === undefined) throw closed();
        if (this.#opened) return this.#opened.run(asked);
        const own = { ...asked, data: asked.data.slice() };
        this.#opening ??= Transformer.open(this.#source);
        try {
            this.#opened = await this.#opening;
        } catch (error) {
            this.#opening = undefined; // the next call tries again
            throw error;
        }
        return this.#opened.run(own);
    }
}
