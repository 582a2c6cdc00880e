// SPDX-License-Identifier: AGPL-3.0-or-later
// worker.js - a thread of the module with threads: an instance on the memory of the others. threads.js starts it. It sleeps in that memory
// until the library has work for it, and so hears no more of JavaScript.
import { node, systemOf } from './module.js';

async function serve({ module, memory, place }, port) {
    const { exports } = await WebAssembly.instantiate(module, { env: { memory }, wasi_snapshot_preview1: systemOf(module, () => memory) });
    exports.__stack_pointer.value = place;
    port.postMessage('ready');
    exports.serve(place);
}

if (typeof postMessage === 'function') addEventListener('message', ({ data }) => serve(data, globalThis), { once: true });
else node('worker_threads').then(({ parentPort }) => parentPort.once('message', (sent) => serve(sent, parentPort)));
