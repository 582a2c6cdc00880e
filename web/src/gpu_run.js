// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_run.js - runs a program on buffers of its own, and reads the results back: for single calls, trial runs and the tuner.
import { guarded, isBuffer, submit, words } from './gpu_device.js';
import { FRESH_STATE } from './gpu_program.js';

/** Poison for outputs is NaN or the index -1. Kernels read loop counts from scratch, so a large word there could hang the GPU. */
const POISON = { values: 0xffffffff, indices: 0xffffffff, scratch: 1 };

export class Run {
    #program;
    #bytes;
    #written; // the buffers that POISON names
    #groups;
    #readback;
    #indicesAt;
    #stateAt;

    /** bindings: from bindingsOf. cols: every row's length, if the program takes lengths. input: a buffer, or whole words; zeros by default. */
    static async open(program, pool, bindings, cols, input) {
        const made = new Run(), lengths = bindings.lengths && new Int32Array(bindings.lengths.size / 4).fill(cols);
        made.#program = program;
        made.#bytes = { input: bindings.input?.size, values: bindings.values?.size ?? 0, indices: bindings.indices?.size ?? 0 };
        await guarded(program.gpu, () => made.#createBuffers(pool, input, lengths));
        return made;
    }

    #createBuffers(pool, input, lengths) {
        const program = this.#program, bytes = this.#bytes, { STORAGE, COPY_SRC, COPY_DST, MAP_READ } = GPUBufferUsage;
        const upload = (data) => {
            const buffer = pool.create(data?.byteLength ?? bytes.input, STORAGE | COPY_DST);
            if (data) program.gpu.queue.writeBuffer(buffer, 0, data);
            return buffer;
        };
        const [values, indices] = ['values', 'indices'].map((name) => pool.shared(name, bytes[name], STORAGE | COPY_SRC | COPY_DST));
        this.#written = { values, indices, scratch: program.scratch };
        this.#indicesAt = Math.ceil(bytes.values / 8) * 8;
        this.#stateAt = this.#indicesAt + words(bytes.indices);
        this.#readback = pool.shared('readback', this.#stateAt + FRESH_STATE.byteLength, MAP_READ | COPY_DST);
        this.#groups = program.bind({ input: { buffer: isBuffer(input) ? input : upload(input) }, lengths: lengths && { buffer: upload(lengths) },
            values: { buffer: values }, indices: { buffer: indices } });
    }

    /** Runs the program `runs` times in one submission, and resolves to the total time in milliseconds. */
    async time(runs) {
        const { device, gpu } = this.#program, { queue } = gpu, encoder = gpu.createCommandEncoder();
        this.#program.record(encoder, this.#groups, runs);

        const commands = encoder.finish(), start = performance.now();
        queue.submit([commands]);
        await queue.onSubmittedWorkDone();
        if (device.lost) throw device.lostError(); // it ran nothing, which would pass for a fast plan
        return performance.now() - start;
    }

    /** Overwrites its outputs and scratch. If the driver skips a dispatch, an earlier run's answer would otherwise pass for this one's. */
    poison() {
        for (const [name, word] of Object.entries(POISON)) {
            const buffer = this.#written[name];
            this.#program.gpu.queue.writeBuffer(buffer, 0, new Uint32Array(buffer.size / 4).fill(word));
        }
    }

    /** Runs it once. `back` has the values, and from indicesAt on the indices. */
    async answer() {
        const { gpu, device, state } = this.#program, readback = this.#readback;
        await submit(gpu, (encoder) => {
            this.#program.record(encoder, this.#groups);
            encoder.copyBufferToBuffer(this.#written.values, 0, readback, 0, words(this.#bytes.values));
            encoder.copyBufferToBuffer(this.#written.indices, 0, readback, this.#indicesAt, words(this.#bytes.indices));
            encoder.copyBufferToBuffer(state, 0, readback, this.#stateAt, FRESH_STATE.byteLength);
        });
        const back = await device.read(readback);
        return { back, indicesAt: this.#indicesAt, state: new Uint32Array(back, this.#stateAt, FRESH_STATE.length) };
    }
}
