// SPDX-License-Identifier: AGPL-3.0-or-later
/** Element types. Selection is exact and deterministic: results are bit-identical in every build, including ties and NaN. */

export type DType = 'f32' | 'f64' | 'f16' | 'bf16' | 'i8' | 'u8' | 'i16' | 'u16' | 'i32' | 'u32' | 'i64' | 'u64';

export type Elements =
    | Float32Array | Float64Array | Int8Array | Uint8Array | Uint8ClampedArray | Int16Array | Uint16Array | Int32Array | Uint32Array
    | BigInt64Array | BigUint64Array;

/** An array with a shape. Selection is along the last axis. For f16 and bf16, pass a Uint16Array and set `dtype`. */
export interface Rows<T extends Elements = Elements> {
    readonly data: T;
    readonly shape?: readonly number[];
    readonly dtype?: DType;
}

export type IndexType = Int32ArrayConstructor | BigInt64ArrayConstructor;
export type Indices<I extends IndexType> = I extends BigInt64ArrayConstructor ? BigInt64Array : Int32Array;

export interface SelectOptions<I extends IndexType = Int32ArrayConstructor> {
    /** true (the default) orders results by rank; false returns the same elements by ascending index. */
    sorted?: boolean;
    /**
     * How NaN sorts: above Infinity (the default), below -Infinity, or always last. 'error' throws a RangeError that locates the first
     * NaN.
     */
    nan?: 'greatest' | 'least' | 'last' | 'error';
    /** The array type of the indices; Int32Array by default. */
    indices?: I;
}

export interface WindowOptions<I extends IndexType = Int32ArrayConstructor> extends SelectOptions<I> {
    descending?: boolean;
}

/** k elements per row, in row-major order. For a typed array subclass, such as Node's Buffer, values has the base type. */
export interface Selection<T, I> {
    values: T;
    indices: I;
}

export interface Band<T, I> extends Selection<T, I> {
    /** The number of elements within the bounds in each row. values and indices concatenate the rows. */
    counts: Int32Array;
}

export interface StreamOptions<I extends IndexType = Int32ArrayConstructor> extends WindowOptions<I> {
    /** f32 by default. */
    dtype?: DType;
    /** Ranks lo (0 by default) to hi - 1 are kept. */
    lo?: number;
    hi: number;
    /** The total number of elements, if known. Windows near the end of the order then need less memory. */
    length?: number;
}

export interface Stream<I extends IndexType = Int32ArrayConstructor> {
    readonly pushed: number;
    push(chunk: Elements | Rows): this;
    /** Ends the stream and returns the window. Indices refer to the whole row. */
    finish(): Selection<Elements, Indices<I>>;
    /** Ends the stream without a result. */
    close(): void;
}

/** An array in the engine's WebAssembly memory. Calls read it without a copy. */
export interface EngineArray<T extends Elements = Elements> extends Rows<T> {
    readonly length: number;
    readonly shape: readonly number[];
    readonly dtype: DType;
    /** Read this property again after every call, because memory growth detaches older views. With threads, it uses a SharedArrayBuffer. */
    readonly data: T;
    free(): void;
}

/** Real numbers, or complex numbers as interleaved real and imaginary parts. In `shape`, a complex number counts as one element. */
export interface Signal<T extends Float32Array | Float64Array = Float32Array | Float64Array> {
    readonly data: T;
    readonly shape?: readonly number[];
}

export interface TransformOptions {
    /** The axis or axes to transform; the last by default. Negative axes count from the end. */
    axes?: number | readonly number[];
    /** Normalization, as in NumPy: divide the inverse by n (the default), both directions by sqrt(n), or the forward transform by n. */
    norm?: 'backward' | 'ortho' | 'forward';
}

export interface Spectrum<T> {
    data: T;
    shape: number[];
}

export type Metric = 'l2' | 'dot' | 'cosine' | 'hamming';

/** Search results in row-major order, with the same count for each query. The nearest comes first, and ties go to the lowest row. */
export interface Neighbours {
    /** Squared distances for l2 and bit counts for hamming (ascending); otherwise dot products or cosines (descending). Computed in double precision. */
    values: Float64Array;
    /** Row numbers in the index. */
    indices: Int32Array;
    /** The ids of these rows, if the index was loaded from a file. */
    ids?: Id[];
}

/** Integer ids of 2^53 and above are bigints. */
export type Id = number | bigint | string;

export interface Index {
    readonly rows: number;
    readonly cols: number;
    readonly metric: Metric;
    /** The id of each row, if the index was loaded from a file. */
    readonly ids?: readonly Id[];
    /** Finds the k nearest rows for one query vector or a batch. keep filters the rows; if fewer than k pass, fewer are returned. */
    search(queries: Elements | Rows, k: number, options?: { keep?: (row: number) => unknown }): Neighbours;
    /** Frees the memory now, instead of at garbage collection. */
    free(): void;
}

export interface Feature {
    on: boolean;
    /** Why the feature is off; empty if it is on. */
    reason: string;
}

export interface ArrayOf {
    f32: Float32Array; f64: Float64Array; f16: Uint16Array; bf16: Uint16Array; i8: Int8Array; u8: Uint8Array; i16: Int16Array;
    u16: Uint16Array; i32: Int32Array; u32: Uint32Array; i64: BigInt64Array; u64: BigUint64Array;
}

/** A buffer on the engine's GPU device. By default, it is one row of f32. */
export interface GpuRows {
    readonly data: GpuBuffer;
    readonly shape?: readonly number[];
    readonly dtype?: DType;
}

/** Minimal types for WebGPU's GPUBuffer and GPUDevice. Full types come with TypeScript 5.9 and later, or with @webgpu/types. */
export type GpuBuffer = { readonly size: number; destroy(): void };
export type GpuDevice = { readonly queue: object; destroy(): void };

/** Selection on WebGPU, bit-identical to the CPU. If the device is lost, the promise is rejected and the next call requests a new device.
 */
export interface Gpu {
    readonly device: Promise<GpuDevice>;
    /** The number of compute dispatches in the last call. */
    readonly dispatches: number;
    topk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    topk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    midk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    midk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    bottomk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Promise<Selection<T, Indices<I>>>;
    bottomk<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, k: number, options?: SelectOptions<I>): Promise<Selection<Elements, Indices<I>>>;
    window<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<T, Indices<I>>>;
    window<I extends IndexType = Int32ArrayConstructor>(x: GpuBuffer | GpuRows, lo: number, hi: number, options?: WindowOptions<I>): Promise<Selection<Elements, Indices<I>>>;
}

export interface SpiralTorch {
    readonly features: { simd: Feature; threads: Feature & { count: number }; gpu: Feature };
    /** null if WebGPU is unavailable; features.gpu.reason says why. */
    readonly gpu: Gpu | null;

    /** The k largest elements of each row, largest first. In all selections, ties go to the lowest index. */
    topk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    /** The k middle elements of each row, in ascending order. k = 1 gives the lower median. */
    midk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    /** The k smallest elements of each row, smallest first. */
    bottomk<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, k: number, options?: SelectOptions<I>): Selection<T, Indices<I>>;
    /** The elements at ranks lo to hi - 1 of each row. As with slice, the range is clipped to the row. */
    window<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lo: number, hi: number, options?: WindowOptions<I>): Selection<T, Indices<I>>;
    /** The elements x with lower <= x <= upper of each row, by ascending index. */
    compact<T extends Elements, I extends IndexType = Int32ArrayConstructor>(x: T | Rows<T>, lower: number | bigint, upper: number | bigint, options?: { indices?: I }): Band<T, Indices<I>>;
    /** Selects a window from one long row that arrives in chunks. Memory use depends on the window, not on the row's length. */
    stream<I extends IndexType = Int32ArrayConstructor>(options: StreamOptions<I>): Stream<I>;
    /**
     * Creates an exact nearest-neighbor index from a copy of the vectors, which are floats or integers of up to 32 bits. The default
     * metric is l2. x may also be the bytes of a file from Python's Index.save, which stores its own metric. Without threads, the first
     * call fetches the search module.
     */
    index(x: (Rows & { readonly shape: readonly number[] }) | ArrayBuffer | Uint8Array, options?: { metric?: Metric }): Promise<Index>;
    /** The FFT of complex input of any length. The first transform fetches the FFT module. */
    fft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions & { inverse?: boolean }): Promise<Spectrum<T>>;
    /** The FFT of n real numbers. Returns the first floor(n / 2) + 1 results along the last transformed axis; the rest are conjugates. */
    rfft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions): Promise<Spectrum<T>>;
    /** The inverse of rfft. length is the output length along the last transformed axis; by default it is assumed to be even. */
    irfft<T extends Float32Array | Float64Array>(x: T | Signal<T>, options?: TransformOptions & { length?: number }): Promise<Spectrum<T>>;
    /** Allocates a zeroed array in the engine's memory. shape is a length or a list of sizes. */
    array<D extends DType>(dtype: D, shape: number | readonly number[]): EngineArray<ArrayOf[D]>;
    /** Stops the worker threads; later calls throw. Otherwise they stop at garbage collection, or when the page or process exits. */
    close(): void;
}

export interface LoadOptions {
    /**
     * The maximum threads per call, including the calling thread: 1 (the default) to 64. Extra threads speed up inputs allocated with
     * array(), and require a cross-origin isolated page. features.threads reports the actual number.
     */
    threads?: number;
    /** The WebAssembly module, as a URL, bytes or a compiled module. By default, it is loaded from this file's directory. */
    wasm?: string | { readonly href: string } | ArrayBuffer | ArrayBufferView | object;
    /** A tuning table exported by the tuner page, as the text of tuner.json or the parsed array. It applies to both CPU and GPU. */
    table?: string | readonly object[];
    /** false disables WebGPU. Pass a device to share buffers with it. wasm locates the module for WebGPU, FFTs and indexes. */
    gpu?: boolean | { device?: GpuDevice; wasm?: LoadOptions['wasm'] };
}

/** Loads the engine. Each call creates an independent instance with its own memory. */
export function load(options?: LoadOptions): Promise<SpiralTorch>;
