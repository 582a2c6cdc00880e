// SPDX-License-Identifier: AGPL-3.0-or-later
// site.test.mjs - builds the site on a machine that lacks Fashion-MNIST, with a mock of apt-get, and opens it in Chromium.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { missing, withTabs } from './browser.mjs';
import { temporaryFile } from './python.mjs';

const options = { skip: missing('chromium') || missing('dpkg-deb') }, root = fileURLToPath(new URL('../../', import.meta.url));
const CARDS = `Array.from(document.querySelectorAll('.cards a'), (link) => link.getAttribute('href'))`;

/** Builds a site in `folder`, which also holds the cache, and returns its path. `aptGet` is the shell script that stands for apt-get. */
function buildSite(folder, name, aptGet) {
    const site = path.join(folder, name, '/');
    mkdirSync(folder, { recursive: true });
    writeFileSync(path.join(folder, 'apt-get'), `#!/bin/sh\n${aptGet}\n`, { mode: 0o755 });
    const env = { ...process.env, PATH: `${folder}:${process.env.PATH}`, XDG_CACHE_HOME: folder, FASHION: folder };
    execFileSync('sh', ['tools/pack_pages.sh', 'build/web/package', site], { cwd: root, env, stdio: 'pipe' });
    return site;
}

/** Writes the contents of a Debian package with 2,000 blank images of T-shirts. */
function writePackage(folder) {
    const files = {
        'DEBIAN/control': 'Package: dataset-fashion-mnist\nVersion: 1\nArchitecture: all\nMaintainer: nobody\nDescription: a mock\n',
        'usr/share/datasets/fashion-mnist/t10k-images-idx3-ubyte.gz': gzipSync(Buffer.alloc(16 + 2000 * 28 * 28)),
        'usr/share/datasets/fashion-mnist/t10k-labels-idx1-ubyte.gz': gzipSync(Buffer.alloc(8 + 2000)),
    };
    for (const [name, contents] of Object.entries(files)) {
        mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
        writeFileSync(path.join(folder, name), contents);
    }
}

test('the build fetches the images, and then needs no network', options, (context) => {
    const folder = temporaryFile(context, 'machine'), contents = path.join(folder, 'contents');
    writePackage(contents);
    buildSite(folder, 'first', `case "$*" in *'download dataset-fashion-mnist') dpkg-deb --nocheck --build '${contents}' images.deb ;; esac`);
    return withTabs(async ({ open }) => {
        assert.ok((await (await open('/project/')).evaluate(CARDS)).includes('pictures/'));
        const tab = await open('/project/pictures/');
        await tab.until(`document.getElementById('said').value !== '…'`);
        assert.match(await tab.evaluate('document.body.innerText'), /Zalando SE[^]*Nearest to this T-shirt/);
    }, { seconds: 120, project: buildSite(folder, 'second', 'exit 100') });
});

test('if the build cannot fetch the images, the home page leaves out their card', options, (context) => withTabs(async ({ open }) => {
    assert.deepEqual(await (await open('/project/')).evaluate(CARDS), ['report/', 'canvas/', 'mammals/', 'mesh/', 'names/', 'tuner/']);
}, { seconds: 120, project: buildSite(temporaryFile(context, 'machine'), 'site', 'exit 100') }));
