// SPDX-License-Identifier: AGPL-3.0-or-later
// numpy.test.mjs - quantiles compared with NumPy's, and rolling statistics with those of the Python package.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from '../../build/web/package/spiraltorch.js';
import { evaluate, needsPython } from './python.mjs';

let seed = 3;
const draw = (limit) => (seed = (seed * 48271) % 2147483647) % limit;
const series = (length, missing) => Array.from({ length }, () => (draw(100) < missing ? NaN : draw(1e6) / 7 - 5e4));
const types = { float64: Float64Array, float32: Float32Array, int16: Int16Array };
const methods = ['linear', 'lower', 'higher', 'midpoint', 'nearest', 'inverted_cdf', 'averaged_inverted_cdf', 'closest_observation',
    'interpolated_inverted_cdf', 'hazen', 'weibull', 'median_unbiased', 'normal_unbiased'];

test("quantiles are NumPy's in each module", needsPython, async () => {
    const shapes = [[1, 1], [1, 2], [40, 7], [3, 300], [1, 20000]], lists = [[0.5], [0.99, 0, 0.31], Array.from({ length: 21 }, (_, i) => i / 20 - (i % 2) / 37)];
    const cases = Array.from({ length: 65 }, (_, i) => {
        const shape = shapes[i % 5], dtype = Object.keys(types)[draw(3)];
        const data = Array.from(types[dtype].from(series(shape[0] * shape[1], shape[1] > 2 ? draw(2) * 5 : 0), (x) => (dtype === 'int16' ? x / 10 : x)));
        return { shape, dtype, data, method: methods[i % 13], q: lists[i % 3], nan: draw(3) ? 'omit' : 'propagate' };
    });
    const wanted = evaluate(`result = [(np.nanquantile if c["nan"] == "omit" else np.quantile)(np.array(c["data"], float).reshape(c["shape"]), c["q"], -1, method=c["method"])
          for c in given]`, cases);
    const plain = readFileSync(new URL('../../build/web/package/spiraltorch-plain.wasm', import.meta.url));
    for (const options of [{}, { threads: 2 }, { wasm: plain }, { table: [] }]) {
        const st = await load(options);
        cases.forEach(({ shape, dtype, data, method, q, nan }, i) => {
            const found = st.quantile({ data: types[dtype].from(data), shape }, q, { method, nan }), round = dtype === 'float32' ? Math.fround : Number;
            assert.deepEqual(found.map((row) => Array.from(row)), wanted[i].map((row) => row.map(round)), `${method} of ${dtype} ${shape}`);
        });
        st.close();
    }
});

test("rolling statistics have Python's bits", needsPython, async () => {
    const cols = 1500, data = series(2 * cols, 3).map((x, i) => (i % 3 ? x : Math.round(x / 3e4) + 0)), st = await load();
    const times = Array.from({ length: cols }, (_, i) => Math.floor(i ** 1.2 / 3)), by = times.map(() => draw(4));
    const placings = [{}, { minCount: 2, center: true }, { minCount: 1, closed: 'left' }, { times, closed: 'both' }, { by, minCount: 1 }];
    const cases = [3, 24, 301].flatMap((window) => placings.map((options, i) => ({ window, options, dtype: i % 2 ? 'float32' : 'float64' })));
    const wanted = evaluate(`result = []
for c in given["cases"]:
    x, window = np.array(given["data"], float).astype(c["dtype"]).reshape(2, -1), c["window"]
    options = {name.replace("minCount", "min_count"): np.array(value) if isinstance(value, list) else value for name, value in c["options"].items()}
    result.append([each.ravel() for each in (
        st.rolling_median(x, window, **options), *st.rolling_quantile(x, [0.1, 0.8], window, method="hazen", **options),
        st.rolling_mad(x, window, scale="normal", **options), st.rolling_rank(x, window, method="min", ascending=False, pct=True, **options))])`, { data, cases });
    for (const [i, { window, options, dtype }] of cases.entries()) {
        const x = { data: types[dtype].from(data), shape: [2, cols] };
        const found = [await st.rollingMedian(x, window, options), ...await st.rollingQuantile(x, [0.1, 0.8], window, { ...options, method: 'hazen' }),
            await st.rollingMad(x, window, { ...options, scale: 'normal' }), await st.rollingRank(x, window, { ...options, method: 'min', descending: true, pct: true })];
        assert.deepEqual(found.map((each) => Array.from(each)), wanted[i], `case ${i}`);
    }
});
