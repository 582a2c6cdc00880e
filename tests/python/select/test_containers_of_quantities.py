# SPDX-License-Identifier: AGPL-3.0-or-later
"""One table of containers from the real libraries, with their true values: no wrapper may lose a mask, a unit or its shape."""
import functools
import re

import numpy as np
import pytest

import spiraltorch as st

pytestmark = [pytest.mark.dask, pytest.mark.filterwarnings("ignore:.* is a Dask collection")]

VALUES = np.array([-9999.0, -9999, -9999, 1, 2, 3, -9999])
MASK = VALUES == -9999
MASKED = np.ma.array(VALUES, mask=MASK)


def library(name):
    return pytest.importorskip(name, reason=f"{name} is not installed")


@functools.cache
def registry():
    return library("pint").UnitRegistry()


# Each makes a quantity of numbers and the name of a unit.
QUANTITIES = {
    "astropy": lambda numbers, unit: library("astropy.units").Quantity(numbers, unit),
    "pint": lambda numbers, unit: registry().Quantity(numbers, unit),
    "unyt": lambda numbers, unit: numbers * library("unyt").Unit(unit),
    "quantities": lambda numbers, unit: library("quantities").Quantity(numbers, unit),
}

# Each holds MASKED.
MASKED_ARRAYS = {
    "numpy": lambda: MASKED,
    "astropy": lambda: library("astropy.utils.masked").Masked(VALUES, MASK),
    "astropy quantity": lambda: library("astropy.utils.masked").Masked(QUANTITIES["astropy"](VALUES, "m"), MASK),
    "pint": lambda: QUANTITIES["pint"](MASKED, "m"),
}


def delayed(x, size=4):
    """Return a Dask array that does not know the type of its chunks."""
    dask, da = library("dask"), library("dask.array")
    chunks = x if isinstance(x, list) else [x[start:start + size] for start in range(0, len(x), size)]
    return da.concatenate([da.from_delayed(dask.delayed(lambda chunk=chunk: chunk)(), chunk.shape, float) for chunk in chunks])


def labeled(x):
    return library("xarray").DataArray(x, dims=["time"] * x.ndim)


def series(x):
    found = library("pandas").Series(x)
    if type(found.values) is not type(x):
        pytest.skip("pandas has converted the array")
    return found


WRAPPERS = {
    "itself": lambda x: x,
    "xarray": labeled,
    "dask": delayed,
    "one chunk": lambda x: delayed(x, 7),
    "xarray of dask": lambda x: labeled(delayed(x)),
}

OTHER_MASKED = {
    "dask.from_array": lambda: library("dask.array").from_array(MASKED, 3),
    "one masked chunk": lambda: delayed([MASKED[:3], VALUES[3:6], MASKED[6:]]),
    "xarray of pint of dask": lambda: labeled(QUANTITIES["pint"](delayed(MASKED), "m")),
    "xarray's Variable": lambda: labeled(MASKED_ARRAYS["astropy"]()).variable,
    "pandas": lambda: series(MASKED_ARRAYS["astropy"]()),
    "pandas' array": lambda: series(MASKED_ARRAYS["astropy"]()).array,
    "CCDData": lambda: library("astropy.nddata").CCDData(VALUES, unit="m", mask=MASK),
    "MaskedColumn": lambda: library("astropy.table").MaskedColumn(MASKED),
    "list of scalars": lambda: [labeled(each) for each in MASKED_ARRAYS["astropy"]()],
}

# xarray replaces the masked elements of NumPy's own masked array with NaN.
ALL_MASKED = OTHER_MASKED | {f"{inner} in {outer}": lambda make=make, wrap=wrap: wrap(make()) for inner, make in MASKED_ARRAYS.items()
                             for outer, wrap in WRAPPERS.items() if (inner, outer) != ("numpy", "xarray")}

ALL_QUANTITIES = {f"{inner} in {outer}": lambda numbers, unit, make=make, wrap=wrap: wrap(make(np.array(numbers, float), unit))
                  for inner, make in QUANTITIES.items() for outer, wrap in WRAPPERS.items()} | {
    "astropy in pandas": lambda numbers, unit: series(QUANTITIES["astropy"](numbers, unit)),
    "astropy in numpy.ma": lambda numbers, unit: np.ma.array(QUANTITIES["astropy"](numbers, unit)),
    "unyt in numpy.ma": lambda numbers, unit: np.ma.array(QUANTITIES["unyt"](np.array(numbers, float), unit)),
}


def each_of(table):
    return pytest.mark.parametrize("make", table.values(), ids=table)


@each_of(ALL_MASKED)
def test_masked_elements_are_omitted(make):
    x = make()
    assert st.median(x) == 2 and st.quantile(x, 0.0) == 1 and st.trimmed_mean(x, 0.0) == 2 and st.stream_quantile([x, x], 0.0) == 1
    assert st.topk(x, 2, largest=False).indices.tolist() == [3, 4] and st.band_compact(x, -1e9, 2).values.tolist() == [1, 2]
    assert st.median([x, x], 0).tolist() == MASKED.tolist() == st.median_filter(x, 1).tolist()
    assert st.rolling_median(x, 7, min_count=1)[-1] == 2 and st.median(x, by=np.zeros(7, int)).values.tolist() == [2]


@each_of(ALL_MASKED)
@pytest.mark.parametrize("is_listed", [False, True], ids=["alone", "listed"])
def test_the_advice_fills_the_masked_elements(make, is_listed):
    given = [make(), make()] if is_listed else make()
    calls = {"weights": lambda weights: st.quantile(np.ones((2, 7) if is_listed else 7), 0.5, -1, weights=weights), "x": st.fft.fft}
    for name, call in calls.items():
        with pytest.raises(TypeError, match="masked array.*; give ") as caught:
            call(given)
        advice = re.search("give (.*)", str(caught.value))[1].replace("...", "0")
        filled = np.array(eval(advice, {"numpy": np, name: given}))
        assert (filled == MASKED.filled(0)).all(), advice


@each_of(ALL_QUANTITIES)
def test_units_are_not_mixed(make):
    meters, kilometers = make([500, 600], "m"), make([1, 2], "km")
    assert st.median([meters, make([700, 800], "m"), meters], 0, method="lower").tolist() == [500, 600]
    assert st.median(kilometers, method="lower") == 1
    assert st.median([meters, np.array([500.0, 600])], 0, method="lower").tolist() == [500, 600]
    sketch = st.QuantileSketch()
    sketch.add(meters)
    for call in (lambda: st.median([meters, kilometers], 0, method="lower"), lambda: st.stream_quantile([meters, kilometers], 0.5),
                 lambda: st.stream_topk([meters, kilometers], 1), lambda: sketch.add(kilometers),
                 lambda: st.merge([(meters, np.arange(2)), (kilometers, np.arange(2))], 1)):
        with pytest.raises(ValueError, match=r"unit (km|kilometer), but .* has (m|meter); convert"):
            call()


@each_of(QUANTITIES)
@pytest.mark.parametrize("wrap", [lambda x: x, labeled], ids=["itself", "xarray"])
def test_lists_of_scalars(make, wrap):
    def scalar(number, unit):
        return wrap(make(np.array(number), unit))

    assert st.median([scalar(500.0, "m"), scalar(900.0, "m"), scalar(700.0, "m")]) == 700
    for function in st.median, st.QuantileSketch().add:
        with pytest.raises(ValueError, match="convert them to one unit"):
            function([scalar(500.0, "m"), scalar(1.0, "km"), scalar(700.0, "m")])


@each_of(QUANTITIES)
@pytest.mark.parametrize("other", QUANTITIES.values(), ids=QUANTITIES)
def test_arguments_are_converted_from_any_library(make, other):
    x, times = make(np.array([500.0, 1500, 2500, 3500]), "m"), make(np.arange(4.0) * 60, "s")
    assert st.band_compact(x, other(1.0, "km"), other(3000.0, "m")).values.tolist() == [1500, 2500]
    assert st.median_filter(x, 9, mode="constant", cval=other(2.0, "km")).tolist() == [2000] * 4
    for window, when in [(other(2.0, "min"), times), (other(120, "s"), times), ("2min", times),
                         (other(2.0, "min"), np.arange(4).astype("M8[m]"))]:
        assert st.rolling_median(x, window, times=when).tolist() == [500, 1000, 2000, 3000]
    assert st.median([x, other(np.zeros(4), "m"), x], 0).tolist() == [500, 1500, 2500, 3500]
    with pytest.raises(ValueError, match="convert them to one unit"):
        st.median([x, other(np.zeros(4), "km")], 0)
    with pytest.raises(ValueError, match=r"lower: has the unit s(econd)?, which cannot be converted to m(eter)?, that of x"):
        st.band_compact(x, other(1.0, "s"), 5)
    with pytest.raises(ValueError, match=r"window: has the unit m(eter)?, which cannot be converted"):
        st.rolling_median(x, other(1.0, "m"), times=times)


@each_of(QUANTITIES)
def test_searches_compare_units(make):
    meters, kilometers = make(np.eye(2), "m"), make(np.eye(2), "km")
    assert st.nearest(meters, meters, 1, metric="l2").indices.tolist() == [[0], [1]]
    assert st.product_topk(meters, meters, 1, bias=make(np.array([0.0, 2]), "m**2")).values.tolist() == [[2], [3]]
    with pytest.raises(ValueError, match="convert them to one unit"):
        st.nearest(meters, kilometers, 1, metric="l2")
    with pytest.raises(ValueError, match="bias: has the unit"):
        st.product_topk(meters, kilometers, 1, bias=make(np.zeros(2), "m**2"))


def test_a_masked_column_of_a_data_frame():
    frame = series(MASKED_ARRAYS["astropy"]()).to_frame().assign(other=np.arange(7.0))
    assert st.median(frame, 0).tolist() == [2, 3]


def test_temperatures_and_registries_of_pint():
    x = registry().Quantity(np.array([5.0, 15, 25]), "degC")
    assert st.band_compact(x, registry().Quantity(280, "K"), registry().Quantity(20, "degC")).values.tolist() == [15]
    assert st.median([x, library("pint").Quantity(np.zeros(3), "degC"), x], 0).tolist() == [5, 15, 25]


def test_a_quantity_that_is_a_number_still_counts_as_one():
    seconds = library("unyt").s
    assert st.rolling_median(np.arange(3.0), 2 * seconds).tolist()[1:] == [0.5, 1.5]
    assert st.rolling_median(np.arange(3.0), 2 * seconds, times=np.arange(3.0)).tolist() == [0, 0.5, 1.5]


@each_of(QUANTITIES)
def test_chunks_of_different_units(make):
    x = delayed([make(np.array([500, 600]), "m"), make(np.array([0.75]), "km")])
    assert st.topk(x, 2).values.tolist() == [750, 600]
    with pytest.raises(ValueError, match="x: has chunks of different units, and s"):
        st.median(delayed([make(np.ones(1), "m"), make(np.ones(1), "s")]))
    for lazy in st.dask.median(x), st.dask.topk(x, 1).values:
        with pytest.raises(ValueError, match="convert the chunks to one unit"):
            lazy.compute()
    assert st.dask.median(delayed(make(np.arange(7.0), "m"))).compute() == 3


@each_of(MASKED_ARRAYS)
def test_masked_chunks_are_refused_by_the_lazy_functions(make):
    x = delayed(make())
    with pytest.raises(TypeError, match="masked array"):
        st.dask.median(x).compute()


def test_dask_arrays_keep_their_axes_and_are_computed_once():
    da, seen = library("dask.array"), []
    cube = np.ma.masked_greater(np.arange(24.0).reshape(2, 3, 4), 20)
    x = da.from_array(cube, (1, 2, 3)).map_blocks(lambda chunk: seen.append(chunk.shape) or chunk, meta=np.empty(0))
    with pytest.warns(UserWarning, match="x: is a Dask collection") as caught:
        assert st.median(x, 1).tolist() == st.median(cube, 1).tolist()
    assert len(seen) == 8 and len(caught) == 1
    line = da.arange(7, chunks=3)
    assert st.median(line.sum()) == 21 and st.median(line[line > 3]) == 5 and st.median(da.ma.masked_less(line, 4)[line < 9]) == 5


class Annotated(np.ndarray):
    pass


@pytest.mark.parametrize("notes", [("m", "meters"), (1, 2), (np.arange(2), np.arange(3))], ids=["text", "numbers", "arrays"])
def test_other_attributes_are_no_units_and_no_masks(notes):
    frames = [np.arange(3.0).view(Annotated) for _ in notes]
    for frame, note in zip(frames, notes, strict=True):
        frame.unit = frame.units = note
        frame.mask = np.ones(3, bool)
    assert st.median(frames, 0).tolist() == [0, 1, 2]


def test_metadata_is_no_unit():
    xr = library("xarray")
    assert st.median([xr.DataArray([1.0], attrs={"units": name}) for name in ("m", "meters")], 0).tolist() == [1]


class Items:
    def __init__(self, items, shape):
        self.items, self.shape = items, shape

    def __len__(self):
        return self.shape[0]

    def __getitem__(self, number):
        return self.items[number]


@pytest.mark.parametrize("rows", [2, 3])
def test_a_table_whose_items_are_columns(rows):
    table = library("pyarrow").table({"a": [1.0, 2, 3][:rows], "b": [10, 20, 30][:rows]})
    x = Items(table, table.shape)  # as the table of a Hugging Face dataset
    x.num_columns = 2
    assert st.quantile(x, 1.0, 0).tolist() == [rows, 10 * rows] and st.median(x, method="lower") == rows
    assert st.quantile(x, 1.0, 1).tolist() == [10, 20, 30][:rows]


@pytest.mark.parametrize(("read", "declared"), [((2, 2), (2, 2)), ((2, 3, 4), (2, 3, 4)), ((2, 3, 4), (2,)), ((2, 3, 4), (3, 4)),
                                                ((3,), (3, 1))])
def test_sequences_that_agree_with_their_shape(read, declared):
    x = np.arange(np.prod(read)).reshape(read)
    assert st.median(Items(x.tolist(), declared), 0).tolist() == st.median(x, 0).tolist()


@pytest.mark.parametrize(("read", "declared"), [((6,), (2, 3)), ((4, 3, 2), (2, 3, 4))])
def test_a_contradicted_shape_allows_only_statistics_of_all_elements(read, declared):
    x = np.arange(np.prod(read), dtype=float).reshape(read)
    converting = type("Converting", (), {"shape": declared, "__array__": lambda self, dtype=None, copy=None: x})()
    for given in [Items(x.tolist(), declared)] + [converting] * (x.ndim > 1):
        for function in st.median, st.mad, functools.partial(st.trimmed_mean, proportiontocut=0.2):
            assert function(given) == function(x)
            with pytest.raises(TypeError, match=re.escape(f"has the shape {declared}, but its elements come in the shape {read}")):
                function(given, dim=0)
        assert st.stream_quantile([given], 0.5) == np.median(x) and st.topk(given, 1, None).values.tolist() == [x.max()]


@pytest.mark.parametrize("make", QUANTITIES.values(), ids=QUANTITIES)
def test_a_quantile_in_percent(make):
    x, sketch = np.arange(201.0), st.QuantileSketch(1e-5)
    sketch.add(x)
    for q in make(0.5, "percent"), make(np.array([0.5]), "percent"), [make(0.5, "percent")]:
        results = [st.quantile(x, q), st.quantile(np.ma.masked_less(np.arange(-1.0, 201), 0), q), st.stream_quantile([x], q),
                   sketch.quantile(q), st.quantile(x, q, weights=np.ones(201))]
        assert np.ravel(results).tolist() == pytest.approx([1] * 5, rel=1e-4)
    assert st.iqr(x, q=(make(0.5, "percent"), make(75.0, "percent"))) == pytest.approx(149)
    assert st.trimmed_mean(x**2, make(0.4, "percent")) == np.mean(x**2)
    assert st.trimmed_mean(st.tensor(x**2, requires_grad=True), make(25.0, "percent")).item() == pytest.approx(np.mean(x[50:151]**2))
    with pytest.raises(ValueError, match="q: has the unit|not convertible"):
        st.quantile(x, make(0.5, "m"))


@pytest.mark.parametrize("make", QUANTITIES.values(), ids=QUANTITIES)
def test_a_sketch_asks_the_items_of_a_generator(make):
    sketch = st.QuantileSketch()
    sketch.add(make(length, "m") for length in (1.0, 2.0))
    meter, kilometer = make(1.0, "m"), make(1.0, "km")
    for items in [kilometer], [meter, kilometer], [meter, *[1.0] * 5000, kilometer]:
        with pytest.raises(ValueError, match="one unit"):
            sketch.add(iter(items))
    with pytest.raises(TypeError, match="masked"):
        sketch.add(iter(MASKED))
    assert sketch.count == 2 and sketch.quantile(1.0) == 2


@pytest.mark.parametrize("name", ["astropy", "unyt"])
def test_columns_in_different_units_are_not_ranked_together(name):
    pd = library("pandas")
    frame = pd.DataFrame({unit: pd.Series(QUANTITIES[name](np.array([1.0, 2, 3]), unit)) for unit in ("m", "km")}, copy=False)
    if type(frame["km"].values) is np.ndarray:
        pytest.skip("this pandas drops the units")
    for function in (st.median, st.mad, functools.partial(st.trimmed_mean, proportiontocut=0.2), functools.partial(st.topk, k=1),
                     functools.partial(st.quantile, q=0.5, weights=np.ones((3, 2))), st.sigma_clip):
        function(frame, dim=0)
        for dim in None, 1, -1:
            with pytest.raises(ValueError, match="has columns in m and km"):
                function(frame, dim=dim)
    assert st.median(frame, 0).tolist() == [2, 2]
    for along in (lambda dim: st.rankdata(frame, dim), lambda dim: st.rolling_median(frame, 2, dim),
                  lambda dim: st.median(frame, dim, by=np.zeros(frame.shape[dim], int)), lambda dim: st.median([frame, frame], dim + 1),
                  lambda dim: st.median([frame, frame], (0, dim - 2)), lambda dim: st.median_filter(frame, 3, axes=dim)):
        along(0)
        with pytest.raises(ValueError, match="has columns in m and km"):
            along(1)
    with pytest.raises(ValueError, match="has columns in m and km"):
        st.band_compact(frame, QUANTITIES[name](1.0, "km"), np.inf, 0)
    assert st.median([frame, frame], 0).tolist() == frame.to_numpy().tolist()
    in_meters = pd.DataFrame({label: pd.Series(QUANTITIES[name](np.ones(3), "m")) for label in frame}, copy=False)
    with pytest.raises(ValueError, match="frame 1 has unit m, but frame 0 has km"):
        st.median([frame, in_meters], 0)


def test_iqr_reads_an_iterator_of_quantiles_once():
    assert st.iqr(np.arange(9.0), q=(each / 100 for each in np.array([25, 75]))) == 4
