// SPDX-License-Identifier: AGPL-3.0-or-later
// call.js - the part of the tuner page that tunes one call with gpu.tune.
import { dtypes } from '../spiraltorch/arrays.js';
import { load } from '../spiraltorch/spiraltorch.js';

const element = (id) => document.getElementById(id), create = (tag, properties) => Object.assign(document.createElement(tag), properties);
const say = (text) => (element('outcome').textContent = text);
const PROBLEMS = { wrong: 'Wrong answer, excluded', refused: 'Refused by the device' };
let engine, controller;

function showPlans({ plans, winner }, baseline) {
    const slowest = Math.max(...plans.map(({ ns }) => ns));
    element('plans').replaceChildren(...plans.map(({ kernels, choice, ns, problem }, at) => {
        const item = create('li'), time = PROBLEMS[problem] ?? `${(ns / 1e6).toLocaleString('en', { maximumSignificantDigits: 3 })} ms at best`;
        item.append(create(at === winner ? 'strong' : 'span', { textContent: `${time}: ${kernels.join(', ')}` }), at === 0 ? ` (${baseline})` : '',
            create('meter', { max: slowest, value: ns }), create('small', { textContent: choice }));
        return item;
    }));
}

function verdictOf({ plans, candidates, winner, speedup }, baseline) {
    const tried = `Tried ${plans.length} of ${candidates} plans`;
    if (winner > 0) return `${tried}: plan ${winner + 1} won, and was ${speedup.toFixed(2)} times as fast as ${baseline} in interleaved runs.`;
    if (plans.length > 1) return `${tried}: none was clearly faster, so ${baseline} stays.`;
    return `${tried}: only ${baseline} was measured, so there is nothing to compare it with.`;
}

/** Rewords the size limit of gpu.tune, whose message names arguments and counts bytes. */
function messageOf(/** @type {Error} */ { message }) {
    const [, bytes, limit] = /(\d+) bytes of \w+; tune takes 1 to (\d+)/.exec(message) ?? [];
    if (!bytes) return message;
    const mebibytes = (count) => `${Math.ceil(count / 2 ** 20).toLocaleString('en')} MiB`;
    return `This call needs an array of ${mebibytes(bytes)}, but the tuner takes at most ${mebibytes(limit)}. Choose fewer rows or columns.`;
}

/** Tunes the form's call, starting from the plan that the results so far select. */
async function tune(results, onWinner) {
    const [k, cols, rows, budget] = ['k', 'cols', 'rows', 'budget'].map((id) => element(id).valueAsNumber), { signal } = controller;
    say('Waiting for the GPU…');
    const before = results.all(), table = results.entries().filter(({ backend }) => backend !== 'cpu');
    engine?.close();
    const { gpu, features } = (engine = await load({ table: table.length > 0 ? table : undefined }));
    if (!gpu) return `There is no GPU to measure: ${features.gpu.reason}. The CPU's grid can be tuned.`;
    const baseline = table.length === 0 ? 'the default' : 'the plan in use'; // which may be an earlier winner
    say(`Compiling ${baseline}…`);
    let winner = 0;
    const onProgress = (tuning) => {
        showPlans(tuning, baseline);
        if (tuning.winner !== winner) {
            winner = tuning.winner;
            results.addCall({ cols, k }, JSON.parse(gpu.table).at(-1), before);
            onWinner();
        }
        say(`Compiling and timing plan ${tuning.plans.length + 1} of ${tuning.candidates}…`);
    };
    const start = performance.now(), timer = setInterval(() => (element('spent').value = (performance.now() - start) / 1000 / budget), 500);
    const options = { shape: [rows, cols], k, dtype: element('dtype').value, budget, signal, onProgress };
    const tuning = await gpu.tune(element('kind').value, options).finally(() => clearInterval(timer));
    await (await gpu.device).queue.onSubmittedWorkDone(); // an abandoned plan's runs would disturb the next measurement
    const isOutOfTime = tuning.plans.length < tuning.candidates && !signal.aborted;
    return verdictOf(tuning, baseline) + (isOutOfTime ? ' Allow more seconds to try the rest.' : '');
}

function setRunning(isRunning) {
    controller = isRunning ? new AbortController() : undefined;
    Object.assign(element('tune'), { textContent: isRunning ? 'Stop' : 'Start', formNoValidate: isRunning });
    Object.assign(element('spent'), { hidden: !isRunning, value: 0 });
}

/** Makes the form work. It adds each winner to `results`, and then calls onWinner. onRunning is told when a call starts and ends. */
export function offerCall(results, { onRunning, onWinner }) {
    element('dtype').append(...Object.keys(dtypes).map((name) => new Option(name)));
    setRunning(false);
    element('call').onsubmit = async (event) => {
        event.preventDefault();
        if (controller) return controller.abort();
        setRunning(true);
        onRunning(true);
        element('plans').replaceChildren();
        say(await tune(results, onWinner).catch(messageOf));
        setRunning(false);
        onRunning(false);
    };
}
