/** Finds out whether a package loads, by importing it in a child process. The user's code does not run. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { SkeinError } from '../../../../errors.ts';
import { failureText, lastLine, runProgram } from '../../../../process/run-program.ts';
import { programPath } from '../../../../programs.ts';
import { existsSync } from '../../../disk.ts';
import { buildFile } from '../build.ts';
import { cachedProbe, type Probe } from './probe-cache.ts';
import type { Survey, Suspect } from './survey.ts';

const PROBE_MS_MAX = 120_000;
/** A probe gets only these environment variables, so that keys are the same in every shell. */
const KEPT_VARIABLE = /^(?:PATH|HOME|USERPROFILE|SYSTEMROOT|TMPDIR|TEMP|(?:DY)?LD_LIBRARY_PATH)$/i;

/** Loads the installed files. Addons are refused, as on a platform that they do not fit. */
export async function probeInstalled(suspect: Suspect, survey: Survey): Promise<Probe> {
  const lines = (await survey.node.resolve(suspect.imports)).map(({ target, isEsModule }) =>
    isEsModule
      ? `await import(${JSON.stringify(pathToFileURL(target).href)});`
      : `createRequire(import.meta.url)(${JSON.stringify(target)});`,
  );
  const code = ["import { createRequire } from 'node:module';", ...lines].join('\n');
  return cachedProbe(suspect, survey, code, () => probe(suspect.name, code));
}

/**
 * Whether Node.js can parse and link these ES modules. None of them runs, because the first import
 * ends the process as soon as all are linked.
 * @param name The package that an error names.
 */
export async function probeLinking(name: string, files: readonly string[]): Promise<boolean> {
  if (files.length === 0) return true;
  return (await probe(name, linkingCode(files))).loads;
}

/** Like `probeLinking`, but also false if a module has a top-level `await`, which `require` refuses. */
export async function probeRequiring(name: string, files: readonly string[]): Promise<boolean> {
  if (files.length === 0) return true;
  const code = `import { writeFileSync } from 'node:fs';
    import { createRequire } from 'node:module';
    writeFileSync('required.mjs', ${JSON.stringify(linkingCode(files))});
    createRequire(import.meta.url)('./required.mjs');`;
  return (await probe(name, code)).loads;
}

function linkingCode(files: readonly string[]): string {
  const urls = [
    'data:text/javascript,process.exit(0)',
    ...files.map((file) => pathToFileURL(file).href),
  ];
  return urls.map((url) => `import ${JSON.stringify(url)};`).join('\n');
}

/** Loads a bundle of the package alone, far from its files. */
export function probeBundled(suspect: Suspect, survey: Survey): Promise<Probe> {
  const { name, imports } = suspect;
  const contents = imports.map(({ target }) => `import ${JSON.stringify(target)};`).join('\n');
  const stdin = { contents, resolveDir: path.dirname(survey.file) };
  return cachedProbe(suspect, survey, contents, async () => {
    const { code } = await buildFile(survey.file, { stdin, sourcemap: false });
    return probe(name, code);
  });
}

/** @throws SkeinError BUNDLE_FAILED if there is no answer, because keys must not depend on chance. */
async function probe(name: string, code: string): Promise<Probe> {
  const cwd = await mkdtemp(path.join(tmpdir(), 'skein-probe-'));
  try {
    const file = path.join(cwd, 'package.mjs');
    await writeFile(file, code);
    const result = await runProgram({
      argv: [process.execPath, programPath('package-probe'), file],
      cwd,
      env: Object.fromEntries(
        Object.entries(process.env).filter(([key]) => KEPT_VARIABLE.test(key)),
      ),
      timeoutMs: PROBE_MS_MAX,
    });
    if (result.end === 'exited' && existsSync(`${file}.answered`))
      return { loads: result.ok, triesAddon: existsSync(`${file}.addon`) };
    throw new SkeinError(
      'BUNDLE_FAILED',
      `could not check whether the package ${name} needs its files: ${lastLine(failureText(result))}. Try again, or add "skein": { "external": ["${name}"] } to your package.json`,
    );
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}
