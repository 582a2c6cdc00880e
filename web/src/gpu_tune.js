// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_tune.js - checks and times the plans of one call on WebGPU, for gpu.tune and for each of Tuner's grid points.
import { show, word, wrongType } from './arrays.js';
import { BufferPool } from './gpu_device.js';
import { requestOf } from './gpu_prepared.js';
import { planOf, Program } from './gpu_program.js';
import { Run } from './gpu_run.js';
import { Race, REFUSED, RIGHT, WRONG } from './race.js';

/** The module holds up to four copies of each array. */
const MAX_BYTES = 1 << 28;
/** How often the budget and the signal are looked at. */
const POLL_MS = 20;
const PROBLEMS = { [WRONG]: 'wrong', [REFUSED]: 'refused' };

/** What a table calls a GPUDevice. */
export const deviceName = ({ adapterInfo: info }) => [info?.vendor, info?.architecture].join(' ').trim() || 'GPU of a browser';

/** The plans of a request, as Race takes them. They share their buffers. */
export class GpuPlans {
    #ready;
    #race;
    #request;
    #bindings;
    #pool;
    #input;
    #runs = [];
    sampleMs = 20; // long beside a submission
    kernels = [];

    constructor(ready, race, request, bindings) {
        this.plan = planOf(ready, request, bindings);
        this.#ready = ready;
        this.#race = race;
        this.#request = request;
        this.#bindings = bindings;
        this.#pool = new BufferPool(ready.device);
        this.#input = this.#pool.create(bindings.input.size, GPUBufferUsage.STORAGE | GPUBufferUsage.COPY_DST);
    }

    /** Compiles a candidate, and compares it with the CPU on each input. The timed input stays on the GPU. */
    async check(candidate) {
        const { instance, device } = this.#ready, { exports } = instance, { rows, cols } = this.#request;
        exports.tuner_take(this.#race.handle, candidate);
        try {
            const program = await Program.open(this.#ready, this.plan, rows, this.#pool);
            const run = (this.#runs[candidate] = await Run.open(program, this.#pool, this.#bindings, cols, this.#input));
            this.kernels[candidate] = program.kernels;
            for (let number = 0; this.#upload(number); number++) {
                run.poison();
                const { back, state } = await run.answer(), output = instance.put(new Uint8Array(back), instance.lay([back.byteLength])[0]);
                if (state[0] !== 0) return REFUSED;
                if (!exports.tuner_is_right(this.#race.handle, number, output)) return WRONG;
            }
            return RIGHT;
        } catch (error) {
            if (device.lost) throw error;
            return REFUSED;
        } finally {
            this.#upload(0);
        }
    }

    /** Returns 0 if there is no input of this number. */
    #upload(number) {
        const { instance, device } = this.#ready, address = instance.exports.tuner_input(this.#race.handle, number);
        if (address !== 0) device.device.queue.writeBuffer(this.#input, 0, instance.view(Uint8Array, address, this.#bindings.input.size));
        return address;
    }

    time(candidate, runs) {
        return this.#runs[candidate].time(runs);
    }

    free() {
        this.#pool.destroy();
        this.#ready.instance.exports.gpu_plan_free(this.plan);
    }
}

/** Validates the arguments of tune(), and starts its clock. */
export function tuneRequestOf(kind, options) {
    word(kind, ['topk', 'midk', 'bottomk', 'fft'], 'kind');
    const request = requestOf(kind, options, ['budget', 'signal', 'onProgress']), { budget = 10, signal, onProgress = () => {} } = options;
    if (typeof budget !== 'number' || !(budget > 0)) throw new RangeError(`budget: expected seconds above 0, got ${show(budget)}`);
    if (signal !== undefined && typeof signal?.aborted !== 'boolean') throw wrongType('signal', 'an AbortSignal', signal);
    if (typeof onProgress !== 'function') throw wrongType('onProgress', 'a function', onProgress);
    for (const [name, place] of Object.entries(request.places)) {
        if (place.bytes === 0 || place.bytes > MAX_BYTES) throw new RangeError(`shape, k: ${place.bytes} bytes of ${name}; tune takes 1 to ${MAX_BYTES}`);
        place.offset = 0; // offsets do not affect the plan
    }
    const deadline = performance.now() + 1000 * budget;
    return { ...request, onProgress, isOver: () => signal?.aborted || performance.now() >= deadline };
}

/** Times the plan in use, and lets the others challenge the best until the budget ends. onWin(race) adopts a new winner. */
export async function tuneCall(ready, request, bindings, onWin) {
    const { instance } = ready, { exports } = instance, { onProgress, isOver } = request;
    const race = new Race(ready, deviceName(ready.device.device), 0), plans = new GpuPlans(ready, race, request, bindings);
    const describe = (verdict, at) =>
        ({ kernels: plans.kernels[at] ?? [], choice: race.nameOf(at), ns: 1e6 * (race.bestMs[at] ?? 0), problem: PROBLEMS[verdict] });
    let duel, timer;
    const timeout = new Promise((resolve) => (timer = setInterval(() => isOver() && resolve(true), POLL_MS)));
    try {
        instance.check(exports.tuner_narrow(race.handle, plans.plan));
        const tuning = { candidates: race.begin(plans), winner: 0, speedup: 1 };
        await race.measure(0, 1);
        if (race.verdicts[0] !== RIGHT) throw new Error(`gpu: the plan in use was ${PROBLEMS[race.verdicts[0]]} on this device; use the CPU`);
        for (let next = 1; ; next++) {
            tuning.plans = race.verdicts.map(describe);
            onProgress({ ...tuning });
            if (next === tuning.candidates || isOver()) return tuning;
            exports.tuner_challenge(race.handle, next);
            duel = race.run();
            if (await Promise.race([duel, timeout])) return tuning;
            const speedup = exports.tuner_speedup(race.handle);
            if (speedup === tuning.speedup) continue;
            Object.assign(tuning, { winner: next, speedup });
            onWin(race);
        }
    } finally {
        clearInterval(timer);
        race.close();
        Promise.allSettled([duel]).then(() => plans.free()); // WebGPU cannot cancel a compilation, so an abandoned duel ends after it
    }
}
