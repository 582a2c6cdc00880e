// SPDX-License-Identifier: AGPL-3.0-or-later
// tuner.js - benchmarks plans on this machine, one grid point at a time, and exports the fastest as a tuner.json table.
import { dtypeByNumber, howOf, optionsOf, show, whole } from './arrays.js';
import { Gpu } from './gpu.js';
import { GpuPlans } from './gpu_tune.js';
import { compile, Instance, locateAll } from './module.js';
import { Race, REFUSED, RIGHT, WRONG } from './race.js';

/** The plans of a cell on the CPU, as Race takes them. */
function cpuPlans(instance, race) {
    const { exports } = instance;
    return {
        // Long beside the clock's step, which is 5 us in an isolated page and 100 elsewhere.
        sampleMs: globalThis.crossOriginIsolated || typeof window === 'undefined' ? 1 : 10,
        check(candidate) {
            const output = exports.tuner_poison(race.handle);
            if (exports.tuner_take(race.handle, candidate) !== 0 || exports.tuner_run(race.handle, 1) !== 0) return REFUSED;
            return exports.tuner_is_right(race.handle, 0, output) ? RIGHT : WRONG;
        },
        time(candidate, runs) {
            instance.check(exports.tuner_take(race.handle, candidate));
            const start = performance.now();
            instance.check(exports.tuner_run(race.handle, runs));
            return performance.now() - start;
        },
    };
}

function gpuPlans(ready, race, { kind, dtype: number, rows, cols, k }) {
    const dtype = dtypeByNumber(number), request = { kind, how: howOf({ indices: BigInt64Array }), dtype, rows, cols, lo: 0, hi: k };
    const bindings = { input: { size: rows * cols * dtype.size }, values: { size: rows * k * dtype.size }, indices: { size: rows * k * 8 } };
    return new GpuPlans(ready, race, request, bindings);
}

export class Tuner {
    #instance;
    #race;
    #isMeasuring = false;
    #gpu;

    /**
     * Creates a tuner.
     * @param {{ gpu?: import('./gpu.js').Gpu, name?: string, most?: number, wasm?: unknown }} [options] gpu: tune this GPU instead of the
     * CPU; name: its device name in the table; most: the maximum number of plans to compare per grid point, all by default
     */
    static async open(options) {
        const { gpu, name = '', most = 0, wasm = locateAll } = optionsOf(options, ['gpu', 'name', 'most', 'wasm']);
        if (gpu !== undefined && !(gpu instanceof Gpu))
            throw new TypeError(`gpu: expected the gpu property of an engine from load(), got ${show(gpu)}`);
        const made = new Tuner();
        made.#gpu = await gpu?.ready();
        const instance = (made.#instance = made.#gpu?.instance ?? await Instance.create(await compile(wasm)));
        made.#race = new Race(made.#gpu ?? { instance, context: instance.exports.open(1) }, name, whole(most, 'most'));
        return made;
    }

    /** The number of grid points `measured` so far, and the number of points in the `coarse` grid. */
    get progress() {
        const { tuner_recorded: recorded, tuner_coarse: coarse } = this.#instance.exports;
        return { measured: recorded(this.#race.handle), coarse: coarse(this.#race.handle) };
    }

    /** Benchmarks the next grid point, and resolves to its shape and result, or to undefined if all points have been measured. */
    async next() {
        const { exports } = this.#instance, tuner = this.#race.handle;
        if (this.#isMeasuring) throw new Error('tuner: a measurement is in progress; await it first');
        const more = exports.tuner_next(tuner);
        if (more < 0) this.#instance.check(more);
        if (more === 0) return undefined;
        const cell = this.#cell(), before = this.progress.measured;
        const race = this.#race, plans = this.#gpu ? gpuPlans(this.#gpu, race, cell) : cpuPlans(this.#instance, race);
        this.#isMeasuring = true;
        try {
            race.begin(plans);
            await race.run();
        } finally {
            this.#isMeasuring = false;
            plans.free?.();
        }
        const wrong = race.verdicts.flatMap((verdict, candidate) => (verdict === WRONG ? [race.nameOf(candidate)] : []));
        return this.progress.measured > before ? { ...this.#found(before), wrong } : { ...cell, ns: 0, gain: 0, wrong };
    }

    #cell() {
        const [kind, dtype, rows, cols, k] = this.#instance.view(Int32Array, this.#instance.exports.tuner_cell(this.#race.handle), 5);
        return { kind, dtype, rows, cols, k };
    }

    /** Returns recorded grid point number `position`, with the winner's time `ns`, and `gain`: ln(the default plan's time / ns). */
    #found(position) {
        const { tuner_time: time } = this.#instance.exports, ns = Math.exp(time(this.#race.handle, position, 0)), gain = time(this.#race.handle, position, 1);
        return { ...this.#cell(), ns, gain };
    }

    /** Returns the results so far as the text of a tuner.json. */
    table() {
        return this.#race.table('[]');
    }

    close() {
        this.#race.close();
    }
}
