// SPDX-License-Identifier: AGPL-3.0-or-later
// worker.js - trains on one class, in step with the Python agent, and posts the model to the page. Workers keep running in background tabs.
import { Agent } from '../spiraltorch/mesh.js';
import { emptyModel, POINTS, train } from './classifier.js';

const LEARNING_RATE = 0.1, REPORT_MS = 250, SAME_ID = 'two agents have the id';
const patience = 3600; // seconds; the Python agent is silent while it waits for Enter
const model = emptyModel();
let state = 'connecting', steps = 0, undrawn = 0, isFinishing = false;

/** Posts the model, unless the page is still drawing the last one. A change of state is always posted. */
function report(next = state) {
    if (undrawn > 0 && next === state) return;
    state = next;
    undrawn++;
    postMessage({ model, steps, state });
}

async function trainUntilFinished(agent, label) {
    while (!isFinishing) {
        // With one class per site, a model that trains without a neighbor forgets the other classes.
        const trains = !agent.isJoining && agent.neighbours[0]?.exchanges > 0;
        const next = trains ? 'training' : 'connecting';
        if (next !== state) report(next);
        if (trains) {
            train(model, label, LEARNING_RATE);
            steps++;
        }
        await agent.step(Number(trains));
        await new Promise((resolve) => setTimeout(resolve, 4));
    }
}

/** Rejects once the Python agent refuses this tab's id. */
function watchWarnings() {
    let onWarning;
    const rejection = new Promise((_, reject) => {
        onWarning = (warning) => warning.includes(SAME_ID) ? reject(new Error(warning)) : postMessage({ warning });
    });
    return { onWarning, rejection };
}

async function run({ address, token, label }) {
    const { onWarning, rejection } = watchWarnings(), timer = setInterval(report, REPORT_MS);
    let agent;
    try {
        agent = await Agent.create(model, { id: label, neighbours: address, token, share: POINTS, joins: true, patience, onWarning });
        await Promise.race([rejection, trainUntilFinished(agent, label).then(() => agent.settle())]);
        report('settled');
    } catch ({ message }) {
        report('stopped');
        postMessage({ warning: message.includes(SAME_ID) ? 'Another tab sees this class already. Choose the other class.' : message });
    } finally {
        isFinishing = true;
        clearInterval(timer);
        agent?.close();
    }
}

onmessage = ({ data }) => {
    if (data === 'drawn') {
        undrawn--;
    } else if (data === 'finish') {
        isFinishing = true;
        report('waiting for the others to finish');
    } else {
        run(data);
    }
};
