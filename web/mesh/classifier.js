// SPDX-License-Identifier: AGPL-3.0-or-later
// classifier.js - the data and the model of the mesh page: three spiral arms, and a network with one hidden layer and hand-written
// gradients. examples/python/mesh_with_browsers.py has the same data, and the same network in spiraltorch.nn.
export const CLASSES = 3, HIDDEN = 32, POINTS = 200, BATCH = 32;

/** Point i of an arm. The jitter is a low-discrepancy sequence, so every site computes the same data. Half-integer i are test points. */
export function pointOf(label, i) {
    const t = i / POINTS, radius = 0.3 + 1.7 * t, angle = 2 * Math.PI * label / CLASSES + 3 * t + 1.2 * ((i * 0.618034) % 1 - 0.5);
    return [radius * Math.cos(angle), radius * Math.sin(angle)];
}

/** The parameters, under the names that they have in Python. They stay 0 until the agent has joined. */
export const emptyModel = () => ({
    '0.weight': new Float32Array(HIDDEN * 2), '0.bias': new Float32Array(HIDDEN), '2.weight': new Float32Array(CLASSES * HIDDEN), '2.bias': new Float32Array(CLASSES),
});

/** Returns the probability of each class, and leaves the hidden activations in `hidden`. */
export function predict(model, [x, y], hidden = new Float32Array(HIDDEN)) {
    const { '0.weight': w1, '0.bias': b1, '2.weight': w2, '2.bias': b2 } = model;
    for (let j = 0; j < HIDDEN; j++) hidden[j] = Math.tanh(w1[2 * j] * x + w1[2 * j + 1] * y + b1[j]);
    const logits = Array.from(b2, (bias, c) => hidden.reduce((sum, h, j) => sum + w2[c * HIDDEN + j] * h, bias));
    const most = Math.max(...logits), weights = logits.map((logit) => Math.exp(logit - most)), total = weights.reduce((a, b) => a + b);
    return weights.map((weight) => weight / total);
}

/** One SGD step on the cross-entropy of a random batch of one class. */
export function train(model, label, learningRate) {
    const gradient = emptyModel(), hidden = new Float32Array(HIDDEN);
    for (let n = 0; n < BATCH; n++) {
        const point = pointOf(label, Math.floor(Math.random() * POINTS));
        const errors = predict(model, point, hidden).map((probability, c) => probability - (c === label));
        errors.forEach((error, c) => { gradient['2.bias'][c] += error; });
        for (let j = 0; j < HIDDEN; j++) {
            let back = 0;
            for (let c = 0; c < CLASSES; c++) {
                gradient['2.weight'][c * HIDDEN + j] += errors[c] * hidden[j];
                back += errors[c] * model['2.weight'][c * HIDDEN + j];
            }
            back *= 1 - hidden[j] ** 2;
            gradient['0.weight'][2 * j] += back * point[0];
            gradient['0.weight'][2 * j + 1] += back * point[1];
            gradient['0.bias'][j] += back;
        }
    }
    for (const [name, values] of Object.entries(model)) gradient[name].forEach((g, i) => { values[i] -= learningRate * g / BATCH; });
}

/** The fraction of the test points, of all classes, that the model classifies correctly. */
export function accuracy(model) {
    let correct = 0;
    for (let label = 0; label < CLASSES; label++) {
        for (let i = 0; i < POINTS; i++) {
            const probabilities = predict(model, pointOf(label, i + 0.5));
            correct += probabilities.indexOf(Math.max(...probabilities)) === label;
        }
    }
    return correct / (CLASSES * POINTS);
}
