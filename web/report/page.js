// SPDX-License-Identifier: AGPL-3.0-or-later
// page.js - shows the results of cases.js as a table, a verdict and a Markdown report.
import { findAdapter, isSoftware } from '../spiraltorch/gpu.js';
import { load } from '../spiraltorch/spiraltorch.js';
import { caseCount, runCases } from './cases.js';

const element = (id) => document.getElementById(id), HEADINGS = ['Case', 'Sort', 'CPU', 'GPU'];
// The build records the version, and the repository if it knows one.
const { version = 'unknown', bugs } = await fetch('../spiraltorch/package.json').then((response) => response.json()).catch(() => ({}));

function linkIssueForm(report = '') {
    element('request').hidden = !bugs;
    if (bugs) element('issue').href = `${bugs.url}/new?${new URLSearchParams({ template: 'gpu-report.yml', report })}`;
}

function cellOf(outcome) {
    if (!outcome) return '–';
    if (outcome.problem) return 'failed';
    return outcome.ms < 0.1 ? '< 0.1 ms' : `${outcome.ms.toFixed(1)} ms`; // browsers coarsen their clocks
}

const cellsOf = ({ name, sort, cpu, gpu }) => [name, ...[sort, cpu, gpu].map(cellOf)];
const nodesOf = (tag, texts) => texts.map((textContent) => Object.assign(document.createElement(tag), { textContent }));

function problemsOf(results) {
    return results.flatMap(({ name, cpu, gpu }) => Object.entries({ CPU: cpu, GPU: gpu })
        .filter(([, outcome]) => outcome?.problem).map(([device, { problem }]) => `- ${name}, ${device}: ${problem}`));
}

async function describeGpu(st) {
    if (!st.gpu) return { name: `none, because ${st.features.gpu.reason}` };
    const { adapter } = await findAdapter(), { vendor, architecture, description } = adapter?.info ?? {};
    const name = [vendor, architecture, description].filter(Boolean).join(' ') || 'not named by the browser';
    return { name, isSoftware: isSoftware(adapter?.info, adapter) };
}

function verdictOf(results, st, gpu) {
    const failures = problemsOf(results).length;
    if (failures > 0) return `Failed: ${failures} of the results were wrong or missing. The report lists them.`;
    if (results.length < caseCount) return `Running: ${results.length} of ${caseCount} cases are done.`;
    if (!st.gpu) return `Passed on the CPU. No GPU was tested, because ${st.features.gpu.reason}.`;
    if (gpu.isSoftware) return 'Passed on the CPU and on a software adapter. This browser offers no hardware GPU.';
    const wins = results.filter((result) => result.gpu.ms < result.cpu.ms).length;
    return `Passed on the GPU and the CPU. The GPU was the faster in ${wins} of ${caseCount} cases.`;
}

/** The report is complete after every case, so that a GPU that hangs still leaves one. */
function show(results, st, gpu) {
    const line = (cells) => `| ${cells.join(' | ')} |`, verdict = verdictOf(results, st, gpu);
    element('verdict').textContent = verdict;
    element('progress').value = results.length / caseCount;
    element('report').value = [
        '## SpiralTorch in a browser', '', verdict, '', `- Cases run: ${results.length} of ${caseCount}`, `- Version: ${version}`,
        `- GPU: ${gpu.name}`, `- Browser: ${navigator.userAgent}`, `- SIMD: ${st.features.simd.on ? 'on' : 'off'}`, ...problemsOf(results), '',
        line([...HEADINGS, 'GPU kernels']), '|---|--:|--:|--:|---|',
        ...results.map((result) => line([...cellsOf(result), result.kernels?.join(', ') || '–'])),
    ].join('\n');
    linkIssueForm(element('report').value);
    element('results').hidden = element('copy').disabled = false;
}

async function run() {
    const st = await load(), gpu = await describeGpu(st), results = [];
    element('rows').replaceChildren();
    show(results, st, gpu);
    for await (const result of runCases(st)) {
        results.push(result);
        element('rows').insertRow().append(...nodesOf('td', cellsOf(result)));
        show(results, st, gpu);
        await new Promise((resolve) => setTimeout(resolve)); // lets the page be drawn
    }
}

element('head').append(...nodesOf('th', HEADINGS));
linkIssueForm();

element('start').onclick = async () => {
    element('start').disabled = true;
    await run().catch((error) => { element('verdict').textContent = `Failed: ${error.message}`; });
    element('start').disabled = false;
};
element('start').disabled = false;

element('copy').onclick = () => {
    element('report').select(); // so that it can be copied by hand if the clipboard is not allowed
    navigator.clipboard?.writeText(element('report').value).catch(() => {});
};
