// SPDX-License-Identifier: AGPL-3.0-or-later
// worker.js - trains on one class, with one exchange per step, and posts the model to the page. Workers keep running in background tabs.
import { Agent } from '../spiraltorch/mesh.js';
import { emptyModel, POINTS, train } from './classifier.js';

const LEARNING_RATE = 0.1, REPORT_MS = 250;
const patience = 3600; // seconds; the Python agent is silent while it waits for Enter
let isFinishing = false;

async function run({ address, token, label }) {
    const model = emptyModel(), onWarning = (warning) => postMessage({ warning });
    const agent = await Agent.create(model, { id: label, neighbours: address, token, share: POINTS, joins: true, patience, onWarning });
    let steps = 0, trainedAt = 0, reportedAt = 0;
    const report = (state) => postMessage({ model, steps, state });
    while (!isFinishing) {
        // With one class per site, a model that trains without exchanges forgets the other classes. So each step waits for one.
        const exchanges = agent.neighbours[0]?.exchanges ?? 0, trains = !agent.isJoining && exchanges > 0 && exchanges !== trainedAt;
        if (trains) {
            train(model, label, LEARNING_RATE);
            trainedAt = exchanges;
            steps++;
        }
        agent.step(Number(trains));
        if (performance.now() > reportedAt + REPORT_MS) {
            reportedAt = performance.now();
            report(exchanges > 0 ? 'training' : 'connecting');
        }
        await new Promise((resolve) => setTimeout(resolve, 4));
    }
    report('waiting for the others to finish');
    await agent.settle();
    agent.close();
    report('settled');
}

onmessage = ({ data }) => {
    if (data === 'finish') isFinishing = true;
    else run(data).catch((error) => postMessage({ warning: error.message }));
};
