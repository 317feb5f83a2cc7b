/** The input files of the `work` benchmark, and the checks of what each program made of them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

/** The directory of the inputs, relative to the directory in which a contender runs. */
export const INPUTS = 'in';

const TINY_FILE_BYTES = 100;
const SMALL_FILE_BYTES = 50_000;
const SAMPLE_RATE = 44_100;
/** The number of 16-bit samples in a file of 2 MB, for both channels together. */
const SAMPLES = 1_000_000;
const WAV_HEADER_BYTES = 44;
/** The position of the samples' MD5 digest in a FLAC file. */
const FLAC_DIGEST_OFFSET = 26;

export interface FileKind {
  readonly extension: string;
  /** Returns new content on each call, so that no cache has seen it. */
  content(): Buffer;
  outputOf(input: string): string;
  /** Throws unless each file in `outputs` decodes to the file at the same position in `inputs`. */
  verify(inputs: readonly string[], outputs: readonly string[]): void;
}

export const GZIP: FileKind = {
  extension: 'bin',
  content: () => randomBytes(SMALL_FILE_BYTES),
  outputOf: (input) => `${input}.gz`,
  verify(inputs, outputs) {
    for (const [index, output] of outputs.entries())
      assert.ok(
        gunzipSync(readFileSync(output)).equals(readFileSync(inputs[index]!)),
        `${output} has the wrong content`,
      );
  },
};

export const TINY_GZIP: FileKind = { ...GZIP, content: () => randomBytes(TINY_FILE_BYTES) };

export const FLAC: FileKind = {
  extension: 'wav',
  content: recording,
  outputOf: (input) => input.replace(/wav$/, 'flac'),
  verify(inputs, outputs) {
    // This decodes each file, and compares the samples with the digest in its header.
    execFileSync('flac', ['--test', '--silent', ...outputs]);
    for (const [index, output] of outputs.entries()) {
      const samples = readFileSync(inputs[index]!).subarray(WAV_HEADER_BYTES);
      assert.equal(
        readFileSync(output).toString('hex', FLAC_DIGEST_OFFSET, FLAC_DIGEST_OFFSET + 16),
        createHash('md5').update(samples).digest('hex'),
        `${output} has the wrong content`,
      );
    }
  },
};

/** Writes `count` files to `directory/in`, and returns their names. */
export function writeInputs(kind: FileKind, directory: string, count: number): string[] {
  mkdirSync(join(directory, INPUTS));
  const names = Array.from({ length: count }, (_, index) => `${index}.${kind.extension}`);
  for (const name of names) writeFileSync(join(directory, INPUTS, name), kind.content());
  return names;
}

/** Throws unless the directory `results` has the right output for each input, and nothing else. */
export function verifyOutputs(
  kind: FileKind,
  directory: string,
  names: readonly string[],
  results: string,
): void {
  const outputs = names.map((name) => kind.outputOf(name));
  assert.deepEqual(
    readdirSync(join(directory, results)).toSorted(),
    [...outputs, ...(results === INPUTS ? names : [])].toSorted(),
  );
  kind.verify(
    names.map((name) => join(directory, INPUTS, name)),
    outputs.map((name) => join(directory, results, name)),
  );
}

let melody: Int16Array | undefined;

/** Returns a stereo WAV file of decaying notes over fresh noise, which compresses as music does. */
function recording(): Buffer {
  melody ??= Int16Array.from({ length: SAMPLES }, (_, index) => {
    const seconds = (index >> 1) / SAMPLE_RATE;
    const beat = seconds * 4;
    const pitch = 220 * 2 ** (((Math.floor(beat) * 7 + (index & 1) * 4) % 24) / 12);
    const partial = (harmonic: number): number =>
      Math.sin(2 * Math.PI * pitch * harmonic * seconds) / harmonic;
    return 9000 * Math.exp(-2 * (beat % 1)) * (partial(1) + partial(2) + partial(3) + partial(5));
  });
  const file = Buffer.alloc(WAV_HEADER_BYTES + 2 * SAMPLES);
  file.write('RIFF....WAVEfmt ');
  file.writeUInt32LE(file.length - 8, 4);
  file.writeUInt32LE(16, 16); // The length of the format chunk.
  file.writeUInt16LE(1, 20); // PCM.
  file.writeUInt16LE(2, 22); // Channels.
  file.writeUInt32LE(SAMPLE_RATE, 24);
  file.writeUInt32LE(4 * SAMPLE_RATE, 28); // Bytes per second.
  file.writeUInt16LE(4, 32); // Bytes per frame.
  file.writeUInt16LE(16, 34); // Bits per sample.
  file.write('data', 36);
  file.writeUInt32LE(2 * SAMPLES, 40);
  const samples = new Int16Array(file.buffer, file.byteOffset + WAV_HEADER_BYTES, SAMPLES);
  const noise = randomBytes(SAMPLES);
  for (let index = 0; index < SAMPLES; index++)
    samples[index] = melody[index]! + noise[index]! - 128;
  return file;
}
