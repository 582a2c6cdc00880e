// SPDX-License-Identifier: AGPL-3.0-or-later
// spectrogram.js - turns a text or a sound file into frames for the FFT, and their spectra into relations for the fractal scheduler.

/**
 * The canvas shows only the lower half of the frequencies that the samples can hold. A browser's resampler lets through some of what is above
 * half the sample rate, and that folds into the upper half.
 */
export const FRAMES = 512, LENGTH = 1024, BINS = LENGTH / 4;
/** Levels are decibels below a sine of amplitude 1, down to this one. */
export const FLOOR_DB = -60;
const RATE = 16000, MAX_SECONDS = 10, NOTE_SAMPLES = RATE / 5, HARMONICS = 6;

/** An emoji or an accented letter may have several code points. Firefox before 125 cannot group them. */
const charactersOf = (text) => (Intl.Segmenter ? Array.from(new Intl.Segmenter().segment(text), ({ segment }) => segment) : [...text]);

/** Plays each character as a fading note, and whitespace as a rest. "a" is 220 Hz, and each next character is a semitone higher, modulo 48. */
export function signalOfText(text) {
    const labels = charactersOf(text), samples = new Float32Array(labels.length * NOTE_SAMPLES);
    labels.forEach((character, position) => {
        const hertz = 220 * 2 ** (((character.codePointAt(0) - 1) % 48) / 12);
        for (let harmonic = 1; character.trim() && harmonic <= HARMONICS && harmonic * hertz < (RATE * BINS) / LENGTH; harmonic++) {
            for (let i = 0; i < NOTE_SAMPLES; i++) {
                const amplitude = (1 - i / NOTE_SAMPLES) ** harmonic / harmonic;
                samples[position * NOTE_SAMPLES + i] += amplitude * Math.sin((2 * Math.PI * harmonic * hertz * i) / RATE);
            }
        }
    });
    return { channels: [samples], labels, name: 'your text, played as one note with overtones per character' };
}

/** The start of a sound file, scaled to a peak of 1. Its channels stay apart, because those of opposite phase would cancel in a mix. */
export async function signalOfFile(file) {
    const context = new OfflineAudioContext(1, 1, RATE), buffer = await context.decodeAudioData(await file.arrayBuffer());
    const length = Math.min(buffer.length, MAX_SECONDS * RATE), seconds = length / RATE;
    const channels = Array.from({ length: buffer.numberOfChannels }, (_, channel) => buffer.getChannelData(channel).subarray(0, length));
    const peak = Math.max(...channels.map((samples) => samples.reduce((largest, sample) => Math.max(largest, Math.abs(sample)), 0))) || 1;
    const labels = [0.1, 0.3, 0.5, 0.7, 0.9].map((share) => `${(share * seconds).toFixed(2)} s`);
    const name = `the first ${seconds.toFixed(1)} seconds of ${file.name}`;
    return { channels: channels.map((samples) => samples.map((sample) => sample / peak)), labels, name };
}

/** Evenly spaced complex frames: `width` samples under a Hann window, padded with zeros. A sine's peak in the spectrum is its amplitude. */
export function framesOf(samples, width) {
    const frames = new Float32Array(2 * FRAMES * LENGTH);
    const hann = Float32Array.from({ length: width }, (_, i) => (4 / width) * Math.sin((Math.PI * i) / width) ** 2);
    for (let frame = 0; frame < FRAMES; frame++) {
        const first = Math.round(((frame + 0.5) * samples.length) / FRAMES - width / 2);
        for (let i = 0; i < width; i++) frames[2 * (frame * LENGTH + i)] = hann[i] * (samples[first + i] ?? 0);
    }
    return frames;
}

/**
 * The levels of the frames' spectra, with a column for each frame and the highest frequency in the first row. A pixel shows its loudest channel.
 * @param {Float32Array[]} channels the spectra of each channel
 */
export const levelsOf = (channels) => new Float32Array(BINS * FRAMES).map((_, pixel) => {
    const bin = BINS - 1 - Math.floor(pixel / FRAMES), at = 2 * ((pixel % FRAMES) * LENGTH + bin);
    const power = channels.reduce((loudest, spectra) => Math.max(loudest, spectra[at] ** 2 + spectra[at + 1] ** 2), 0);
    return Math.max(10 * Math.log10(power), FLOOR_DB);
});
