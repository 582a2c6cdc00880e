// SPDX-License-Identifier: AGPL-3.0-or-later
// extension.js - finds the module for indexes and moving windows: the engine's own if it has them, or else one that the first use fetches.
import { byteView, released } from './module.js';
import { locateExtra, openCpu } from './threads.js';

export class Extension {
    #own;
    #wasm;
    #threads;
    #end;
    #opening;
    #opened;

    /** context: returns that of the engine's instance, or throws if the engine is closed. wasm: the module to fetch for one thread. */
    constructor(instance, context, wasm, threads) {
        this.#own = { instance, context };
        this.#wasm = wasm;
        this.#threads = threads;
    }

    /** Returns { instance, context } of a loaded module that has the export `name`, or undefined. */
    ready(name) {
        this.#own.context();
        return [this.#own, this.#opened].find((each) => each?.instance.exports[name]);
    }

    /** Fetches the module. input.data is replaced by a copy, because the caller may change the array in the meantime. */
    async open(name, input) {
        input.data = new input.Type(byteView(input.data).slice().buffer);
        await (this.#opening ??= this.#load().catch((error) => {
            this.#opening = undefined; // the next call tries again
            throw error;
        }));
        const found = this.ready(name);
        if (!found) throw new TypeError('wasm: this module lacks the function; give spiraltorch-all.wasm as gpu: { wasm }');
        return found;
    }

    /** Ends the threads of the fetched module, now or when it arrives. */
    close() {
        released?.unregister(this);
        this.#opening?.then(() => this.#end(), () => {});
    }

    async #load() {
        const { instance, threads, end } = await openCpu(this.#wasm, { threads: this.#threads, shared: locateExtra });
        const context = instance.exports.open(threads);
        if (context === 0) {
            end();
            throw instance.failure();
        }
        released?.register(this, end, this);
        this.#end = () => {
            instance.exports.close(context);
            end();
        };
        this.#opened = { instance, context: () => this.#own.context() && context };
    }
}
