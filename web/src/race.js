// SPDX-License-Identifier: AGPL-3.0-or-later
// race.js - runs the races of tuner.c, which decides what to check and to time next, and which plan wins.

/**
 * The values that tuner.c uses. NOTHING is its ASKS_NOTHING: the race is over. RIGHT, WRONG and REFUSED are the results of checking a
 * candidate (ST_RACE_* in include/spiraltorch/tune.h).
 */
const NOTHING = 0;
export const RIGHT = 0, WRONG = 1, REFUSED = 2;
/** Most runs of one sample. */
const MOST_RUNS = 1 << 14;
/** A grid point's input and outputs. */
const MOST_BYTES = 1 << 25;

export class Race {
    #instance;
    #handle;
    #plans;

    /** The first argument is from Gpu.ready(), or has no handle for the CPU. name: the device's, in the table. most: plans; 0 for all. */
    constructor({ instance, context, handle = 0 }, name, most) {
        this.#instance = instance;
        this.#handle = instance.address(context && instance.exports.tuner_open(context, handle, instance.putText(`${name}\0`)[0], MOST_BYTES, most));
    }

    /** Throws after close(), which is how a measurement in progress ends. */
    get handle() {
        if (this.#handle === 0) throw new Error('tuner: it is closed');
        return this.#handle;
    }

    /** Returns the number of candidates. plans: has check(candidate), time(candidate, runs) in ms, sampleMs, and a GPU's plan. */
    begin(plans) {
        this.#plans = plans;
        this.verdicts = []; // of each candidate that was checked
        this.bestMs = []; // of one run
        return this.#instance.result(this.#instance.exports.tuner_begin(this.handle, plans.plan ?? 0));
    }

    async run() {
        const instance = this.#instance;
        for (;;) {
            const question = instance.address(instance.exports.tuner_ask(this.handle));
            const [what, candidate, runs] = instance.view(Int32Array, question, 3);
            if (what === NOTHING) return;
            const ns = await this.measure(candidate, runs);
            instance.exports.tuner_answer(this.handle, this.verdicts[candidate], ns);
        }
    }

    /** The nanoseconds of so many runs, which are repeated until they last long enough. A new candidate is checked, and gives 0 if it fails. */
    async measure(candidate, runs) {
        const plans = this.#plans, { sampleMs } = plans, { bestMs } = this;
        this.verdicts[candidate] ??= await plans.check(candidate);
        if (this.verdicts[candidate] !== RIGHT) return 0;
        const most = Math.max(Math.floor(MOST_RUNS / runs), 1), lasting = () => Math.ceil(sampleMs / (runs * (bestMs[candidate] ?? sampleMs)));
        for (let repeats = Math.min(lasting(), most); ; repeats = Math.min(Math.max(2 * repeats, lasting()), most)) {
            const ms = await plans.time(candidate, runs * repeats);
            bestMs[candidate] = Math.max(Math.min(bestMs[candidate] ?? Infinity, ms / (runs * repeats)), 1e-4);
            if (ms >= sampleMs / 2 || repeats === most) return (ms * 1e6) / repeats;
        }
    }

    nameOf(candidate) {
        return this.#instance.text(this.#instance.exports.tuner_name(this.handle, candidate));
    }

    /** The text of an earlier table, with the findings added. */
    table(earlier) {
        const instance = this.#instance;
        return instance.takeText(instance.exports.tuner_table(this.handle, ...instance.putText(earlier)));
    }

    close() {
        this.#instance.exports.tuner_close(this.#handle);
        this.#handle = 0;
    }
}
