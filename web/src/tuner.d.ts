// SPDX-License-Identifier: AGPL-3.0-or-later
import type { Gpu, LoadOptions } from './spiraltorch.js';

/**
 * The best result for one operation and shape. ns is its time in nanoseconds, and gain is ln(time of the default plan / ns). kind is 1 for
 * topk, 2 for midk, 3 for bottomk, or 5 for fft, where k is 0.
 */
export interface Cell {
    kind: number;
    /** The element type, numbered as in include/spiraltorch/dtype.h: 1 is f32. */
    dtype: number;
    rows: number;
    cols: number;
    k: number;
    ns: number;
    gain: number;
    /** The kernel configurations that gave a wrong answer. If the default is one, ns is 0 and nothing is recorded. next() always sets it. */
    wrong?: string[];
}

/** An autotuner. It benchmarks plans on this machine, and records the fastest in a tuning table. */
export class Tuner {
    /** gpu tunes that GPU instead of the CPU. name is the device's name in the table. most limits the plans tried per grid point. */
    static open(options?: { gpu?: Gpu; name?: string; most?: number; wasm?: LoadOptions['wasm'] }): Promise<Tuner>;
    readonly progress: { measured: number; coarse: number };
    /** Measures the next grid point, or resolves to undefined if none is left. Await each call before the next. */
    next(): Promise<Cell | undefined>;
    /** Returns the tuning table as the text of a tuner.json file. */
    table(): string;
    /** Cancels any measurement in progress. Later calls throw. */
    close(): void;
}
