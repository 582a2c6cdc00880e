// SPDX-License-Identifier: AGPL-3.0-or-later
// browser_tuner.mjs - how long a visitor of the tuner page waits, in CPU seconds of all of Chromium's processes, on SwiftShader.
//     node bench/javascript/browser_tuner.mjs [FOLDER]     FOLDER receives screenshots, for a desktop and for a phone
import { writeFileSync } from 'node:fs';
import { withTabs } from '../../tests/web/browser.mjs';

const [folder] = process.argv.slice(2);

await withTabs(async ({ open, cpuSeconds }) => {
    const tab = await open('/site/tuner/');
    await tab.evaluate('tune.click()');
    for (const [event, condition] of [['First time', 'plans.children.length > 0'], ['Verdict', 'spent.hidden']]) {
        await tab.until(condition);
        console.log(`${event}: ${(await cpuSeconds()).toFixed(1)} CPU seconds after the browser's start`);
    }
    console.log(await tab.evaluate('`${plans.innerText}\\n${outcome.innerText}`'));
    for (const width of folder ? [960, 360] : []) writeFileSync(`${folder}/tuner_${width}.png`, await tab.screenshot(width));
}, { webgpu: true });
