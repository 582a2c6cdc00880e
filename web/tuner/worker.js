// SPDX-License-Identifier: AGPL-3.0-or-later
// worker.js - measures the grid for the tuner page, which stays free meanwhile.
import { deviceName } from '../spiraltorch/gpu_tune.js';
import { load } from '../spiraltorch/spiraltorch.js';
import { Tuner } from '../spiraltorch/tuner.js';

let tuner, running = false, lastRun = Promise.resolve();

async function open(device) {
    if (device === 'cpu') return Tuner.open();
    const { gpu, features } = await load();
    if (!gpu) throw new Error(features.gpu.reason);
    return Tuner.open({ gpu, name: deviceName(await gpu.device) });
}

/** Measures grid points one by one, and posts each result to the page, until the page pauses the tuner or none is left. */
async function run(device) {
    while (running) {
        tuner ??= await open(device);
        const found = await tuner.next();
        postMessage({ found, progress: tuner.progress, table: tuner.progress.measured ? tuner.table() : undefined });
        if (!found) running = false;
        await new Promise((resolve) => setTimeout(resolve)); // messages are heard here
    }
}

// A GPU may still be opening or measuring when a message arrives, so each waits for the run before it. Only then is a pause confirmed.
onmessage = ({ data: { start, device } }) => {
    running = start;
    lastRun = lastRun.then(() => (start ? run(device) : postMessage({ isPaused: true }))).catch((error) => {
        running = false;
        postMessage({ error: error.message });
    });
};
