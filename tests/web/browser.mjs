// SPDX-License-Identifier: AGPL-3.0-or-later
// browser.mjs - opens pages of this folder in a headless browser, and waits for what each of them posts. The pages and everything that they
// load come from the loopback. The browser is told to call no other address, and the server is its proxy for all others, which it refuses.
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { answer } from '../../web/serve.mjs';

const folders = Object.fromEntries([['/site/', '../../build/web/site/'], ['/build/web/package/', '../../build/web/package/'], ['/tests/', './'],
    ['/bench/', '../../bench/javascript/']].map(([start, folder]) => [start, fileURLToPath(new URL(folder, import.meta.url))]));

/**
 * Preferences by which Firefox keeps to itself. Mozilla's own tests set them, too: testing/profiles/common/user.js and
 * remote/shared/RecommendedPreferences.sys.mjs of https://github.com/mozilla-firefox/firefox.
 */
const preferences = (port) => ({
    'network.proxy.type': 1, 'network.proxy.http': '127.0.0.1', 'network.proxy.http_port': port, 'network.proxy.ssl': '127.0.0.1',
    'network.proxy.ssl_port': port, 'network.proxy.no_proxies_on': '127.0.0.1', 'network.dns.disabled': true,
    'network.captive-portal-service.enabled': false, 'network.connectivity-service.enabled': false, 'network.trr.mode': 5, 'doh-rollout.enabled': false,
    'app.update.disabledForTesting': true, 'app.normandy.enabled': false, 'app.normandy.api_url': '', 'browser.shell.checkDefaultBrowser': false,
    'browser.newtabpage.enabled': false, 'browser.newtabpage.activity-stream.feeds.system.topstories': false, 'browser.topsites.contile.enabled': false,
    'browser.region.network.url': '', 'browser.search.update': false, 'browser.aboutwelcome.enabled': false, 'browser.preonboarding.enabled': false,
    'browser.safebrowsing.malware.enabled': false, 'browser.safebrowsing.phishing.enabled': false, 'browser.safebrowsing.blockedURIs.enabled': false,
    'browser.safebrowsing.downloads.enabled': false, 'datareporting.policy.dataSubmissionEnabled': false, 'datareporting.healthreport.uploadEnabled': false,
    'toolkit.telemetry.server': 'data:,', 'toolkit.telemetry.unified': false, 'telemetry.fog.test.localhost_port': -1, 'dom.push.connection.enabled': false,
    'extensions.update.enabled': false, 'extensions.systemAddon.update.enabled': false, 'extensions.getAddons.cache.enabled': false,
    'extensions.installDistroAddons': false, 'media.gmp-manager.updateEnabled': false, 'security.remote_settings.intermediates.enabled': false,
    'services.settings.server': 'data:,#remote-settings-dummy/v1', 'startup.homepage_welcome_url': 'about:blank',
});

/** How each browser is started, with a profile of its own. */
const browsers = {
    chromium(profile, port) {
        return ['chromium', ['--headless=new', '--no-sandbox', `--user-data-dir=${profile}`, '--no-first-run', '--disable-background-networking',
            '--disable-component-update', '--disable-sync', '--disable-default-apps', '--disable-extensions', '--allow-browser-signin=false',
            `--proxy-server=http://127.0.0.1:${port}`, `--gaia-url=http://127.0.0.1:${port}/`,
            '--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1', '--enable-unsafe-webgpu',
            '--use-webgpu-adapter=swiftshader', '--enable-features=Vulkan', `--component-updater=url-source=http://127.0.0.1:${port}/update`,
            '--disable-features=NetworkTimeServiceQuerying,OptimizationHints,OptimizationGuideModelDownloading']];
    },
    firefox(profile, port) {
        const lines = Object.entries(preferences(port)).map(([name, value]) => `user_pref(${JSON.stringify(name)}, ${JSON.stringify(value)});\n`);
        writeFileSync(path.join(profile, 'user.js'), lines.join(''));
        // With the variable Firefox ends rather than connect to another machine.
        return ['firefox-esr', ['--headless', '--no-remote', '--profile', profile], { MOZ_DISABLE_NONLOCAL_CONNECTIONS: '1' }];
    },
};

/** Why a browser's tests are skipped, or false. */
export function missing(name) {
    try {
        execFileSync(name, ['--version'], { stdio: 'ignore' });
        return false;
    } catch {
        return `no ${name}`;
    }
}

/** A server of the pages, and a proxy that refuses all else. onDone hears a page's result, and gives the next page. */
function serverOf(project, onDone, onCall, routes = {}) {
    const places = { ...folders, '/project/': project }, server = http.createServer((request, response) => {
        const prefix = Object.keys(places).find((start) => request.url.startsWith(start));
        if (!request.url.startsWith('/')) {
            onCall(request.url);
            response.writeHead(403).end();
        } else if (request.url === '/done') {
            const parts = [];
            request.on('data', (part) => parts.push(part));
            request.on('end', () => response.end(onDone(JSON.parse(Buffer.concat(parts)))));
        } else if (Object.hasOwn(routes, request.url)) {
            const type = request.url.endsWith('.js') ? 'text/javascript' : 'application/octet-stream';
            response.writeHead(200, { 'content-type': type, 'cache-control': 'no-store' }).end(routes[request.url]());
        } else if (prefix) {
            request.url = request.url.slice(prefix.length - 1);
            answer(places[prefix], request, response, !request.url.endsWith('?isolated=0'));
        } else response.writeHead(404).end();
    });
    server.on('connect', (request, socket) => {
        onCall(request.url);
        socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
    return server;
}

/**
 * Opens pages one after the other, and gives what each posts to /done, as an object.
 * @param {'chromium' | 'firefox'} browser
 * @param {string[]} pages names of files in this folder, with their queries; ?isolated=0 leaves out the headers that threads need
 * @param {{ project?: string, routes?: object, onRefused?: Function, seconds?: number }} [options] project: the folder of /project/; routes:
 *   more paths, each with a function that returns its contents; onRefused: gets a line for each outside address; seconds: for all pages
 */
export async function open(browser, pages, { project, routes, onRefused = console.log, seconds = 1800 } = {}) {
    const profile = mkdtempSync(path.join(tmpdir(), 'spiraltorch-profile-')), results = [];
    let child, timer, server;
    try {
        await new Promise((resolve, reject) => {
            server = serverOf(project, (result) => {
                results.push(result);
                if (results.length === pages.length) resolve();
                return pages[results.length];
            }, (address) => onRefused(`# ${browser} asked for ${address.slice(0, 100)}, which was refused`), routes);
            server.listen(0, '127.0.0.1', () => {
                const { port } = server.address(), [program, words, variables] = browsers[browser](profile, port);
                child = spawn(program, [...words, `http://127.0.0.1:${port}/tests/${pages[0]}`],
                    { detached: true, stdio: 'ignore', env: { ...process.env, HOME: profile, ...variables } });
                child.on('error', reject);
                child.on('exit', (code) => reject(new Error(`${program} ended with ${code} before ${pages[results.length]} was done`)));
                timer = setTimeout(() => reject(new Error(`${pages[results.length]} was not done within ${seconds} s`)), seconds * 1000);
            });
        });
    } finally {
        clearTimeout(timer);
        server.closeAllConnections?.();
        server.close();
        if (child?.pid && child.exitCode === null) {
            const ended = new Promise((resolve) => child.once('exit', resolve));
            process.kill(-child.pid, 'SIGKILL');
            await ended;
        }
        rmSync(profile, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
    }
    return results;
}

/** Returns a function that sends a command of the DevTools protocol over Chromium's pipes, and resolves to its result. */
function commandsOf(child) {
    const waiting = new Map();
    let count = 0, text = '';
    child.stdio[4].setEncoding('utf8').on('data', (part) => {
        const messages = (text + part).split('\0');
        text = messages.pop();
        for (const { id, result, error } of messages.map((each) => JSON.parse(each))) {
            waiting.get(id)?.[error ? 1 : 0](error ? new Error(error.message) : result);
            waiting.delete(id);
        }
    });
    for (const pipe of child.stdio.slice(3)) pipe.on('error', () => {}); // the exit is reported
    child.on('exit', (code) => waiting.forEach(([, reject]) => reject(new Error(`chromium ended with ${code}`))));
    return (method, params, sessionId) => new Promise((resolve, reject) => {
        waiting.set(++count, [resolve, reject]);
        child.stdio[3].write(`${JSON.stringify({ id: count, method, params, sessionId })}\0`);
    });
}

async function openTab(send, url, deadline, source = '') {
    const { targetId } = await send('Target.createTarget', { url: 'about:blank' });
    const { sessionId } = await send('Target.attachToTarget', { targetId, flatten: true });
    await send('Page.enable', {}, sessionId);
    await send('Page.addScriptToEvaluateOnNewDocument', { source }, sessionId);
    await send('Page.navigate', { url }, sessionId);
    const tab = {
        async evaluate(expression) {
            const { result, exceptionDetails } = await send('Runtime.evaluate', { expression, returnByValue: true, awaitPromise: true }, sessionId);
            if (exceptionDetails) throw new Error(`${expression}: ${exceptionDetails.exception?.description ?? exceptionDetails.text}`);
            return result.value;
        },
        async until(expression) {
            while (!await tab.evaluate(expression).catch(() => false)) { // it fails during navigation
                if (Date.now() > deadline) throw new Error(`${expression} stayed false; the page says: ${await tab.evaluate('document.body.innerText')}`);
                await new Promise((resolve) => setTimeout(resolve, 100));
            }
        },
        /** Clicks with the mouse at a point of the viewport. `clickCount` is 2 for the second click of a double click. */
        async clickAt({ x, y }, clickCount = 1) {
            for (const type of ['mousePressed', 'mouseReleased']) await send('Input.dispatchMouseEvent', { type, x, y, button: 'left', clickCount }, sessionId);
        },
        /** Focuses the element that an expression gives, and presses Enter on the keyboard. */
        async pressEnter(element) {
            await tab.evaluate(`${element}.focus()`);
            for (const type of ['keyDown', 'keyUp']) {
                await send('Input.dispatchKeyEvent', { type, key: 'Enter', text: '\r', windowsVirtualKeyCode: 13 }, sessionId);
            }
        },
        async reload() {
            await tab.evaluate('globalThis.isStale = true; location.reload()');
            await tab.until(`!globalThis.isStale && document.readyState === 'complete'`);
        },
        async screenshot(width = 960, height = 900) {
            await send('Emulation.setDeviceMetricsOverride', { width, height, deviceScaleFactor: 1, mobile: false }, sessionId);
            return Buffer.from((await send('Page.captureScreenshot', {}, sessionId)).data, 'base64');
        },
        close: () => send('Target.closeTarget', { targetId }),
    };
    await tab.until(`location.href === ${JSON.stringify(url)} && document.readyState === 'complete'`);
    return tab;
}

/**
 * Runs `use` with a headless Chromium, as { origin, open(path, script), cpuSeconds() }. open runs the script before the page's own, and
 * resolves to a tab, with evaluate, until, clickAt, pressEnter, reload, screenshot and close. webgpu: composites on SwiftShader, which a
 * WebGPU canvas needs. project: the folder of /project/.
 */
export async function withTabs(use, { seconds = 900, webgpu = false, project } = {}) {
    const profile = mkdtempSync(path.join(tmpdir(), 'spiraltorch-profile-')), server = serverOf(project, () => '', () => {});
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address(), origin = `http://127.0.0.1:${port}`, [program, words] = browsers.chromium(profile, port);
    const graphics = webgpu ? ['--use-vulkan=swiftshader', '--use-angle=swiftshader'] : ['--disable-gpu'];
    const child = spawn(program, [...words, ...graphics, '--remote-debugging-pipe', 'about:blank'],
        { detached: true, stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'], env: { ...process.env, HOME: profile } });
    const ended = new Promise((resolve) => child.once('exit', resolve)), send = commandsOf(child), deadline = Date.now() + 1000 * seconds;
    try {
        const cpuSeconds = async () => (await send('SystemInfo.getProcessInfo')).processInfo.reduce((sum, { cpuTime }) => sum + cpuTime, 0);
        await use({ origin, cpuSeconds, open: (page, script) => openTab(send, origin + page, deadline, script) });
    } finally {
        server.closeAllConnections?.();
        server.close();
        if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, 'SIGKILL');
        await ended;
        rmSync(profile, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
    }
}
