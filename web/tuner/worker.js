// SPDX-License-Identifier: AGPL-3.0-or-later
// worker.js - measures the grid for the tuner page, which stays free meanwhile.
import { deviceName } from '../spiraltorch/gpu_tune.js';
import { Race } from '../spiraltorch/race.js';
import { load } from '../spiraltorch/spiraltorch.js';
import { Tuner } from '../spiraltorch/tuner.js';

let isPaused = false, hasStarted = false, resume;

/** Confirms a pause to the page, and waits for its end. Call it only while nothing is being measured. */
async function honorPause() {
    if (!isPaused) return;
    postMessage({ isPaused });
    await new Promise((resolve) => (resume = resolve));
}

// A grid point takes minutes on a slow adapter, and Tuner.next cannot be interrupted. So a pause also holds up each of its measurements.
const { measure } = Race.prototype;
Race.prototype.measure = async function (/** @type {number} */ candidate, /** @type {number} */ runs) {
    await honorPause();
    return measure.call(this, candidate, runs);
};

async function open(device) {
    if (device === 'cpu') return Tuner.open();
    const { gpu, features } = await load();
    if (!gpu) throw new Error(features.gpu.reason);
    return Tuner.open({ gpu, name: deviceName(await gpu.device) });
}

/** Measures grid points one by one, and posts each result to the page, until none is left. */
async function run(device) {
    const tuner = await open(device);
    for (;;) {
        const found = await tuner.next();
        postMessage({ found, progress: tuner.progress, table: tuner.progress.measured ? tuner.table() : undefined });
        if (!found) return;
        await new Promise((resolve) => setTimeout(resolve)); // messages are heard here
    }
}

onmessage = ({ data: { start, device } }) => {
    isPaused = !start;
    if (isPaused) return;
    if (hasStarted) return resume?.();
    hasStarted = true;
    run(device).catch((error) => postMessage({ error: error.message }));
};
