/** Finds out whether a package's code has the name of a file in a string. */
import path from 'node:path';
import { readFile } from '../../../../disk.ts';
import { filesOf, isScript, manifestOf } from '../installed.ts';
import { withoutComments } from '../without-comments.ts';

/** Matches code that may run files which it does not import by name. */
const LOADS_UNKNOWN_FILES =
  /\b(?:require|import)\((?!"[^"]*"[,)])|\bcreateRequire\b|\b(?:worker_threads|child_process)"/;

/**
 * Returns the package's code that may run, without comments. A deployment script that the function
 * never loads does not count.
 * @param modules The package's files that are known to be loaded.
 */
export async function runningCode(directory: string, modules: readonly string[]): Promise<string> {
  const known = await codeOf(modules);
  if (modules.length > 0 && !LOADS_UNKNOWN_FILES.test(known)) return known;
  const scripts = Array.from(filesOf(directory), ({ source }) => source).filter(isScript);
  return known + (await codeOf(scripts.filter((file) => !modules.includes(file))));
}

export function namesFile(code: string, name: string): boolean {
  const base = path.posix.basename(name).replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`);
  return new RegExp(`["'\`/\\\\]${base}["'\`]`).test(code);
}

async function codeOf(files: readonly string[]): Promise<string> {
  const parts: string[] = [];
  for (const file of files) {
    if (isScript(file)) parts.push(await withoutComments(await readFile(file, 'utf8'), file));
    // A package imports its manifest for the version, and runs none of the scripts in it.
    else if (path.basename(file) === 'package.json')
      parts.push(JSON.stringify({ ...manifestOf(path.dirname(file)), scripts: undefined }));
    else if (file.endsWith('.json')) parts.push(await readFile(file, 'utf8'));
  }
  return parts.join('\n');
}
