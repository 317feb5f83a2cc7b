/** The files through which a step passes outputs, environment variables and `PATH` to later steps. */
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SkeinError } from '../../../errors.ts';
import { STEP_VALUE_BYTES_MAX, VALUE_BYTES_MAX } from '../../shared/limits.ts';
import type { ValuesResult } from '../../shared/values.ts';
import { parseOutput, readModuleFile, valuesAfterFailure } from '../../workdir/output-file.ts';
import { summaryPath, type ExecutionDirectory } from '../../workdir/working-directory.ts';
import { makeSharedDirectory, writeModuleFile } from '../../workdir/isolation/hand-over.ts';

export type Texts = Readonly<Record<string, string>>;

/** The names of a step's files. Each is passed as `SKEIN_NAME` and as `GITHUB_NAME`. */
const FILES = ['OUTPUT', 'ENV', 'PATH'] as const;

const NEW_FILE = { flag: 'wx' } as const;

export interface StepExports {
  readonly outputs: Texts;
  readonly env: Texts;
  /** The directories to put in front of `PATH`, in the order in which they were written. */
  readonly path: readonly string[];
}

export function stepDirectoryPath(module: ExecutionDirectory, index: number): string {
  return join(module.path, `step-${index + 1}`);
}

/**
 * Creates a private directory with empty files for one step. The working directory stays the
 * module's. Throws file-system errors.
 */
export function makeStepDirectory(module: ExecutionDirectory, index: number): ExecutionDirectory {
  const path = stepDirectoryPath(module, index);
  makeSharedDirectory(path);
  const env = { ...module.env };
  for (const name of FILES) {
    const file = join(path, name.toLowerCase());
    writeModuleFile(file, '', NEW_FILE);
    env[`SKEIN_${name}`] = env[`GITHUB_${name}`] = file;
  }
  env['SKEIN_SUMMARY'] = summaryPath(path);
  writeModuleFile(summaryPath(path), '', NEW_FILE);
  return { ...module, path, output: join(path, 'output'), env };
}

/** @throws SkeinError MODULE_OUTPUT if a file is malformed. */
export function readStepFiles({ path, work }: ExecutionDirectory): StepExports {
  const bytesOf = (name: (typeof FILES)[number]): Buffer => {
    const read = readModuleFile(join(path, name.toLowerCase()), `SKEIN_${name}`);
    if (!read.ok) throw new SkeinError('MODULE_OUTPUT', read.message);
    return read.bytes;
  };
  const valuesOf = (name: 'OUTPUT' | 'ENV'): Texts => {
    const bytesMax = name === 'ENV' ? STEP_VALUE_BYTES_MAX : VALUE_BYTES_MAX;
    const parsed = parseOutput(bytesOf(name), new Map(), (all) => checkStepValues(all, bytesMax));
    if (parsed.ok) return parsed.values as Texts;
    const message = parsed.message.replace(/^(?:SKEIN_OUTPUT )?/, `SKEIN_${name}: `);
    throw new SkeinError('MODULE_OUTPUT', message);
  };
  const outputs = valuesOf('OUTPUT');
  const env = valuesOf('ENV');
  const reserved = Object.keys(env).find((name) => name.startsWith('SKEIN_'));
  if (reserved !== undefined)
    throw new SkeinError(
      'MODULE_OUTPUT',
      `SKEIN_ENV: cannot set ${reserved}, because names that start with SKEIN_ are reserved`,
    );
  const lines = bytesOf('PATH').toString().split(/\r?\n/);
  // A relative directory must mean the same in a step with another `working-directory`.
  const directories = lines.filter((line) => line !== '').map((line) => resolve(work, line));
  return { outputs, env, path: directories };
}

function checkStepValues(values: Texts, bytesMax: number): ValuesResult {
  for (const [name, value] of Object.entries(values)) {
    const bytes = Buffer.byteLength(value);
    if (value.includes('\0')) return { ok: false, message: `"${name}" contains a NUL byte` };
    if (bytes > bytesMax)
      return {
        ok: false,
        message: `"${name}" takes ${bytes} bytes; the limit is ${bytesMax}: pass larger data in a file`,
      };
  }
  return { ok: true, values };
}

/** Returns the outputs that precede the error in a malformed file, which a clean-up may need. */
export function readIntactOutputs({ output }: ExecutionDirectory): StepExports {
  return { outputs: JSON.parse(valuesAfterFailure(output)) as Texts, env: {}, path: [] };
}

/**
 * Writes the module's own SKEIN_OUTPUT file, from which its result is read like that of a command.
 * Throws file-system errors.
 */
export function writeModuleOutput({ output }: ExecutionDirectory, values: Texts): void {
  const entries = Object.entries(values);
  if (entries.length === 0) return;
  const end = randomUUID();
  rmSync(output, { force: true });
  const text = entries
    .map(([name, value]) => `${name}<<${end}\n${value}\n${end}\n`)
    .join('')
    // The parser drops one carriage return from the end of each line.
    .replaceAll('\r\n', '\r\r\n');
  writeModuleFile(output, text, NEW_FILE);
}
