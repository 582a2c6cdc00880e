// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - runs the tuner's grid in a worker, and shows and saves the results of the grid and of single calls.
import { findAdapter } from '../spiraltorch/gpu.js';
import { offerCall } from './call.js';
import { plotResults, written } from './plot.js';
import { KINDS, Results } from './results.js';

const element = (id) => document.getElementById(id), results = new Results(), isOnGpu = ({ backend }) => backend !== 'cpu';
/** What is being measured: 'nothing', 'call', 'grid', or 'pausing' until the grid's current measurement has ended. */
let activity = 'nothing', hasGpu = true;
/** The grid's run on this visit: its worker, its measured points, and its milliseconds before the latest start, which was at `since`. */
let grid;
let knownClearings = results.clearings;

/** Only one measurement runs at a time, because two would disturb each other. */
function setActivity(next) {
    activity = next;
    element('tune').disabled = activity === 'grid' || activity === 'pausing';
    element('start').disabled = activity === 'call' || activity === 'pausing';
    element('start').textContent = { grid: 'Pause', pausing: 'Pausing…' }[activity] ?? (grid ? 'Resume' : 'Start');
    element('device').disabled = !hasGpu || grid !== undefined;
    showResults();
}

function showResults() {
    const entries = results.entries(), onGpu = entries.filter(isOnGpu), isEmpty = entries.length === 0;
    const kept = results.problem ? '' : '. This browser keeps them until you clear them.';
    element('entries').value = isEmpty ? 'The table is empty, so the defaults apply.' : `Entries in the table: ${written(entries.length)}${kept}`;
    element('problem').textContent = results.problem;
    element('save').disabled = element('advice').hidden = isEmpty;
    element('clear').disabled = activity !== 'nothing' || (isEmpty && !results.problem);
    element('install').hidden = onGpu.length === 0;
    element('on-cpu').hidden = onGpu.length === entries.length;
    element('with-subgroups').hidden = !onGpu.some(({ sg }) => sg);
    element('without-subgroups').hidden = !onGpu.some(({ sg }) => !sg);

    const measured = results.all().filter(({ isOnGrid, entry }) => isOnGrid && isOnGpu(entry) === (element('device').value === 'gpu'));
    plotResults(measured);
    element('verdict').textContent = verdictOf(measured);
}

/** A wrong default plan leaves nothing to compare with, so its case has no time. */
function listWrong({ kind, rows, cols, k, ns, wrong }) {
    const label = ns > 0 ? 'Wrong and excluded' : 'The default plan is wrong, and the table does not correct it';
    for (const plan of wrong) {
        const textContent = `${label}: ${plan}, for ${KINDS[kind]} of ${written(rows)} x ${written(cols)}, k ${written(k)}`;
        element('wrong').append(Object.assign(document.createElement('li'), { textContent }));
    }
}

/** What the table gains so far. A gain is the logarithm of a ratio of times, and 0 if the default plan won. */
function verdictOf(measured) {
    const gains = measured.map(({ gain }) => Math.max(gain, 0)), wins = gains.filter((gain) => gain > 0).length;
    if (gains.length === 0) return '';
    const cases = gains.length === 1 ? 'the one case' : `the ${written(gains.length)} cases`;
    if (wins === 0) return `The default plan was the fastest in ${cases} measured, so the table gains nothing yet.`;
    const mean = Math.exp(gains.reduce((sum, gain) => sum + gain) / gains.length), best = Math.exp(Math.max(...gains));
    return `A tuned plan beat the default in ${written(wins)} of ${cases} measured, by a factor of up to ${best.toFixed(2)}, and of ${
        mean.toFixed(2)} on average over all. ${mean >= 1.05 || best >= 1.5 ? 'The table is worth saving.' : 'The defaults are nearly as good.'}`;
}

function showProgress({ measured, coarse }) {
    const seconds = (grid.spent + performance.now() - grid.since) / 1000, left = (seconds / Math.max(measured, 1)) * (coarse - measured);
    const time = left > 90 ? `${Math.round(left / 60)} min` : `${Math.ceil(left)} s`;
    if (measured > 3) element('note').textContent = '';
    Object.assign(element('progress'), { max: coarse, value: Math.min(measured, coarse) });
    element('left').value = left > 0 ? `about ${time} left` : 'refining the grid';
}

/** Ends the grid's run, so that Start begins a new one. */
function endGrid(outcome) {
    grid?.worker.terminate();
    grid = undefined;
    element('left').value = outcome;
    setActivity(activity === 'call' ? 'call' : 'nothing');
}

/** After Clear in any tab, ends the grid's run, which would store all of its points again. Returns whether there was such a Clear. */
function followClearing() {
    const { clearings } = results;
    if (clearings === knownClearings) return false;
    knownClearings = clearings;
    for (const id of ['plans', 'outcome', 'wrong']) element(id).replaceChildren();
    element('progress').value = 0;
    endGrid('');
    return true;
}

function hear({ data: { error, isPaused, found, progress, table } }) {
    if (followClearing()) return;
    if (error) {
        element('note').textContent = error;
        return endGrid('');
    }
    if (isPaused) {
        grid.spent += performance.now() - grid.since;
        return setActivity('nothing');
    }
    showProgress(progress);
    if (!found) return endGrid('done');
    listWrong(found);
    if (found.ns > 0) grid.points.push(found);
    if (table) results.addGrid(grid.points, JSON.parse(table));
    showResults();
}

function openGrid() {
    const worker = new Worker(new URL('./worker.js', import.meta.url), { type: 'module' });
    worker.onmessage = hear;
    worker.onerror = ({ message }) => hear({ data: { error: message || 'the worker cannot be loaded' } });
    return { worker, points: [], spent: 0 };
}

element('start').onclick = () => {
    if (activity === 'grid') {
        grid.worker.postMessage({ start: false });
        return setActivity('pausing');
    }
    grid ??= openGrid();
    grid.since = performance.now();
    grid.worker.postMessage({ start: true, device: element('device').value });
    element('note').textContent = element('device').value === 'gpu' ? 'The first grid points take longest, since each plan is compiled once.' : '';
    setActivity('grid');
};

element('save').onclick = () => {
    const table = `[\n${results.entries().map((entry) => JSON.stringify(entry)).join(',\n')}\n]\n`;
    const href = URL.createObjectURL(new Blob([table], { type: 'application/json' }));
    Object.assign(document.createElement('a'), { href, download: 'tuner.json' }).click();
    setTimeout(() => URL.revokeObjectURL(href), 1000);
};

element('clear').onclick = () => {
    if (!confirm('Delete all results that the tuner has kept in this browser?')) return;
    results.clear();
    followClearing();
};

element('device').onchange = showResults;
for (const event of ['storage', 'pageshow']) addEventListener(event, () => followClearing() || showResults());
offerCall(results, { onRunning: (isRunning) => setActivity(isRunning ? 'call' : 'nothing'), onWinner: showResults });

const lastOfGrid = results.all().findLast(({ isOnGrid }) => isOnGrid);
if (lastOfGrid) {
    element('device').value = isOnGpu(lastOfGrid.entry) ? 'gpu' : 'cpu';
    element('grid').open = true;
}
setActivity('nothing');

// Nothing waits for the adapter, so that the buttons work before it answers.
findAdapter().then(({ reason }) => {
    if (!reason) return;
    hasGpu = false;
    element('device').value = 'cpu';
    element('grid').open = true;
    element('outcome').textContent = element('note').textContent = `There is no GPU to measure: ${reason}. The CPU's grid can be tuned.`;
    setActivity(activity);
});
