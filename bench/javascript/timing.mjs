// SPDX-License-Identifier: AGPL-3.0-or-later
// timing.mjs - interleaved CPU times for the JavaScript benchmarks.
const WARM_MS = 100, MIN_MS = 4, TURNS = 5;

function median(times) {
    return times.sort((a, b) => a - b)[times.length >> 1];
}

/** Milliseconds of processor time so far: other programs on the machine matter little to it. */
function spent() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
}

/** Runs until the runtime has compiled for speed what is run; returns about how long one takes. */
async function warm(run) {
    const start = spent();
    let runs = 0;
    for (; runs < 2 || spent() - start < WARM_MS; runs++) await run();
    return (spent() - start) / runs;
}

/** The median time of each, in turns, so that a slow moment of the machine meets all of them; short ones are repeated within a sample. */
export async function timeAll(all) {
    const repetitions = [], times = all.map(() => []);
    for (const run of all) repetitions.push(Math.max(1, Math.ceil(MIN_MS / (await warm(run)))));
    for (let turn = 0; turn < TURNS; turn++) {
        for (const [i, run] of all.entries()) {
            const from = spent();
            for (let j = 0; j < repetitions[i]; j++) await run();
            times[i].push((spent() - from) / repetitions[i]);
        }
    }
    return times.map(median);
}
