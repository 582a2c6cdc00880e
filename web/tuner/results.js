// SPDX-License-Identifier: AGPL-3.0-or-later
// results.js - keeps the tuner page's best result for each shape in the browser's storage, and makes a tuning table of them.
//
// A result is { cols, k, ns, gain, entry, isOnGrid }. Its table entry names the device, kind, dtype and rows, and covers a range around the
// measured cols and k. gain is ln(the default plan's time / ns). `fillers` are the entries that the grid interpolates between its FFTs.
// `clearings` counts how often the results were cleared, so that other tabs notice.

const STORAGE_KEY = 'spiraltorch-tuner';
const DAMAGED = 'This browser holds results that cannot be read. They are left out of the table, and the next new result deletes them.';
/** The kinds by their numbers in Tuner's results. */
export const KINDS = { 1: 'topk', 2: 'midk', 3: 'bottomk', 5: 'fft' };

/** Entries compete by their order in a table only if they have the same series. */
const seriesOf = ({ backend, device, sg, kind, dtype, rows }) => [backend, device, sg, kind, dtype, rows].join();
const keyOf = ({ entry, cols, k }) => [seriesOf(entry), cols, k].join();
const covers = ({ cols_min, cols_max, k_min = 0, k_max }, { cols, k }) => cols_min <= cols && cols <= cols_max && k_min <= k && k <= k_max;

function groupBy(items, nameOf) {
    const groups = new Map();
    for (const item of items) {
        const name = nameOf(item);
        if (!groups.has(name)) groups.set(name, []);
        groups.get(name).push(item);
    }
    return groups;
}

const isEntry = (entry) => Object.values(KINDS).includes(entry?.kind) && Number.isInteger(entry.rows);
const isResult = (result) => isEntry(result?.entry) && [result.cols, result.k, result.ns, result.gain].every(Number.isFinite);

/** Returns the stored results and fillers that are well formed, and whether there was anything else. */
function readStorage() {
    try {
        const stored = JSON.parse(localStorage.getItem(STORAGE_KEY)) ?? { results: [], fillers: [] };
        const results = stored.results.filter(isResult), fillers = stored.fillers.filter(isEntry);
        const isDamaged = results.length < stored.results.length || fillers.length < stored.fillers.length;
        return { results, fillers, clearings: Number(stored.clearings) || 0, isDamaged };
    } catch (error) {
        return { results: [], fillers: [], clearings: 0, isDamaged: error.name !== 'SecurityError' }; // #write reports a blocked storage
    }
}

export class Results {
    #unsaved; // the state, while the storage does not accept it
    /** What is wrong with the storage as of its latest use, or ''. */
    problem = '';

    /** The storage is read for every use, because another tab may have changed it. */
    #read() {
        const { results, fillers, clearings, isDamaged } = this.#unsaved ?? readStorage();
        if (!this.#unsaved) this.problem = isDamaged ? DAMAGED : '';
        return { results: new Map(results.map((result) => [keyOf(result), result])), fillers, clearings };
    }

    #write({ results, fillers, clearings }) {
        this.#unsaved = { results: [...results.values()], fillers, clearings };
        try {
            localStorage.setItem(STORAGE_KEY, JSON.stringify(this.#unsaved));
            this.#unsaved = undefined;
            this.problem = '';
        } catch (error) {
            this.problem = `This browser cannot keep the results, so save tuner.json before you leave the page: ${error.message}`;
        }
    }

    all() {
        return [...this.#read().results.values()];
    }

    /** @returns {number} */
    get clearings() {
        return this.#read().clearings;
    }

    clear() {
        this.#write({ results: new Map(), fillers: [], clearings: this.clearings + 1 });
    }

    /** Adds a run of the grid: all `points` that Tuner has measured so far, and the `entries` of its table. */
    addGrid(points, entries) {
        const { results, fillers, clearings } = this.#read(), unused = new Set(entries);
        const groups = groupBy(entries, ({ kind, rows }) => `${kind} ${rows}`);
        for (const { kind, rows, cols, k, ns, gain } of points) {
            const entry = groups.get(`${KINDS[kind]} ${rows}`)?.findLast((each) => covers(each, { cols, k }));
            if (!entry) continue; // a table that is too large leaves out the smallest gains
            unused.delete(entry);
            const result = { cols, k, ns, gain, entry }, earlier = results.get(keyOf(result));
            // An equal time is the same measurement, whose range narrows as the grid gets finer. A time of other kernels is out of date.
            const isEarlierBetter = earlier?.ns < ns && earlier.entry.kernel_hash === entry.kernel_hash;
            results.set(keyOf(result), { ...(isEarlierBetter ? earlier : result), isOnGrid: true });
        }
        this.#write({ results, fillers: unused.size > 0 ? [...unused] : fillers, clearings });
    }

    /**
     * Adds the winner of a single call. It has beaten the table's plan in interleaved runs, so it replaces that result even if the machine
     * was busier meanwhile, and the gains add up. `before` is all() as of the call's start.
     */
    addCall({ cols, k }, entry, before) {
        const state = this.#read(), key = keyOf({ entry, cols, k });
        const beaten = before.find((result) => keyOf(result) === key && result.entry.kernel_hash === entry.kernel_hash);
        const gain = entry.gain + (beaten?.gain ?? 0);
        // The time must be below the beaten one, or a resumed grid would bring that plan back.
        const ns = Math.min(Math.exp(entry.mean_log_ns), (beaten?.ns ?? Infinity) / Math.exp(entry.gain));
        state.results.delete(key); // the latest call comes last, and so wins for the shapes around it
        state.results.set(key, { cols, k, ns, gain, entry: { ...entry, gain }, isOnGrid: beaten?.isOnGrid });
        this.#write(state);
    }

    /** The table. Later entries win, so a shape that a neighbor's range would take over gets one more entry, for itself alone. */
    entries() {
        const { results, fillers } = this.#read(), entries = [...fillers];
        for (const series of groupBy(results.values(), ({ entry }) => seriesOf(entry)).values()) {
            const own = [...new Map(series.map(({ entry }) => [JSON.stringify(entry), entry])).values()]; // FFTs may share an entry
            const hidden = series.filter((result) => JSON.stringify(own.findLast((entry) => covers(entry, result))) !== JSON.stringify(result.entry));
            entries.push(...own, ...hidden.map(({ entry, cols, k }) => ({ ...entry, cols_min: cols, cols_max: cols, k_min: k, k_max: k })));
        }
        return entries;
    }
}
