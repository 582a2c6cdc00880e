// SPDX-License-Identifier: AGPL-3.0-or-later
// browser_tuner.mjs - how long a visitor of the tuner page waits, in CPU seconds of all of Chromium's processes, on SwiftShader.
//     node bench/javascript/browser_tuner.mjs [FOLDER [BUDGET]]     FOLDER receives screenshots; BUDGET replaces the page's seconds
import { writeFileSync } from 'node:fs';
import { withTabs } from '../../tests/web/browser.mjs';

const [folder, budget] = process.argv.slice(2);

await withTabs(async ({ open, cpuSeconds }) => {
    const tab = await open('/site/tuner/');
    if (budget) await tab.evaluate(`budget.value = ${Number(budget)}`);
    await tab.evaluate('tune.click()');
    for (let plan = 1, isShown = true; isShown; plan++) {
        await tab.until(`plans.children.length >= ${plan} || spent.hidden`);
        isShown = await tab.evaluate(`plans.children.length >= ${plan}`);
        console.log(`${isShown ? `Plan ${plan}` : 'Verdict'}: ${(await cpuSeconds()).toFixed(1)} CPU seconds after the browser's start`);
    }
    console.log(await tab.evaluate('`${plans.innerText}\\n${outcome.innerText}`'));
    for (const width of folder ? [960, 360] : []) writeFileSync(`${folder}/tuner_${width}.png`, await tab.screenshot(width));
}, { webgpu: true });
