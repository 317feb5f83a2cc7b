/** Finds out whether a package loads, by importing it in a child process. The user's code does not run. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { SkeinError } from '../../../../errors.ts';
import { runProgram } from '../../../../process/run-program.ts';
import { programPath } from '../../../../programs.ts';
import { existsSync } from '../../../disk.ts';
import { buildFile } from '../build.ts';
import type { Suspect } from './survey.ts';

const PROBE_MS_MAX = 120_000;

export interface Probe {
  readonly loads: boolean;
  /** Whether it tried to load an addon. */
  readonly triesAddon: boolean;
}

/** Loads the installed files. Addons are refused, as on a platform that they do not fit. */
export function probeInstalled({ name, imports }: Suspect): Promise<Probe> {
  const lines = imports.map(({ target, isEsModule }) =>
    isEsModule
      ? `await import(${JSON.stringify(pathToFileURL(target).href)});`
      : `createRequire(import.meta.url)(${JSON.stringify(target)});`,
  );
  return probe(name, ["import { createRequire } from 'node:module';", ...lines].join('\n'));
}

/** Loads a bundle of the package alone, far from its files. */
export async function probeBundled({ name, imports }: Suspect, file: string): Promise<Probe> {
  const contents = imports.map(({ target }) => `import ${JSON.stringify(target)};`).join('\n');
  const stdin = { contents, resolveDir: path.dirname(file) };
  const { code } = await buildFile(file, { stdin, sourcemap: false });
  return probe(name, code);
}

/** @throws SkeinError BUNDLE_FAILED if there is no answer, because keys must not depend on chance. */
async function probe(name: string, code: string): Promise<Probe> {
  const cwd = await mkdtemp(path.join(tmpdir(), 'skein-probe-'));
  try {
    const file = path.join(cwd, 'package.mjs');
    await writeFile(file, code);
    const { ok, end } = await runProgram({
      argv: [process.execPath, programPath('package-probe'), file],
      cwd,
      env: { ...process.env, NODE_OPTIONS: '', NODE_PATH: '' },
      timeoutMs: PROBE_MS_MAX,
    });
    if (end === 'exited') return { loads: ok, triesAddon: existsSync(`${file}.addon`) };
    throw new SkeinError(
      'BUNDLE_FAILED',
      `the package ${name} did not finish loading (${end}); check that Node.js can import it`,
    );
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}
