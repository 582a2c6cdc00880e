// SPDX-License-Identifier: AGPL-3.0-or-later
// report.test.mjs - the report page's cases notice a GPU that is wrong or lost, and what the page asks and copies.
// browser.test.mjs runs all cases in the page.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { load } from '../../build/web/package/spiraltorch.js';
import { runCases } from '../../web/report/cases.js';
import { missing, withTabs } from './browser.mjs';

test('a wrong index and a lost device are reported', async () => {
    const st = await load({ gpu: false }), topk = (x, k) => st.topk(x, k);
    const firstCase = async (onGpu) => (await runCases({ topk, gpu: { topk: onGpu } }).next()).value;
    const wrong = await firstCase(async (x, k) => {
        const found = topk(x, k);
        found.indices[5]++;
        return found;
    });
    assert.ok(wrong.cpu.ms >= 0 && wrong.sort.ms >= 0);
    assert.match(wrong.gpu.problem, /^result 5 is /);
    assert.deepEqual((await firstCase(() => Promise.reject(new Error('lost')))).gpu, { problem: 'lost' });
});

test('the address of the issue form comes from the build, or is absent', () => {
    const script = fileURLToPath(new URL('../../tools/write_package_json.mjs', import.meta.url));
    const fields = (address) => JSON.parse(execFileSync(process.execPath, [script, '1.2.3'], { env: { ST_DOCS_REPOSITORY_URL: address } }));
    assert.equal(fields('https://example.org/owner/name').bugs.url, 'https://example.org/owner/name/issues');
    assert.equal(fields('').bugs, undefined);
});

const options = { skip: missing('chromium') }, at = (id) => `document.getElementById('${id}')`;

test('the page asks for an issue only if it has an address', options, () => withTabs(async ({ open }) => {
    for (const bugs of [undefined, { url: 'https://example.org/issues' }]) {
        const tab = await open('/site/report/', `fetch = async () => Response.json(${JSON.stringify({ bugs })})`);
        await tab.until(`!${at('start')}.disabled`);
        assert.equal(/Please submit/.test(await tab.evaluate('document.body.innerText')), Boolean(bugs));
        assert.equal(await tab.evaluate(`${at('issue')}.href.split('?')[0]`), bugs ? `${bugs.url}/new` : '');
    }
}, { seconds: 120 }));

test('a report that is copied during the run says how many cases have run, also after a failure', options, () => withTabs(async ({ open }) => {
    const tab = await open('/site/report/', 'navigator.clipboard.writeText = async (text) => { globalThis.copied = text; }');
    await tab.until(`!${at('start')}.disabled`);
    // The GPU fails the first case, and never answers the second.
    await tab.evaluate(`import('/site/spiraltorch/gpu.js').then(({ Gpu }) => {
        Gpu.prototype.topk = (_, k) => (k === 8 ? Promise.reject(new Error('lost')) : new Promise(() => {}));
        setTimeout = ((real) => (run, delay) => real(run, delay ? 1e9 : 0))(setTimeout);
        ${at('start')}.click();
    })`);
    await tab.until(`${at('rows')}.children.length === 1`);
    assert.match(await tab.evaluate(`${at('copy')}.click(); copied`), /Failed[^]*Cases run: 1 of 6\n/);
}, { seconds: 300, webgpu: true }));
