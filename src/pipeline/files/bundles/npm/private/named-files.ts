/** Finds out whether a package's code has the name of a file in a string. */
import path from 'node:path';
import { readFile } from '../../../../disk.ts';
import { isScript, manifestOf } from '../installed.ts';
import { withoutComments } from '../without-comments.ts';

/** Matches code that may run files which it does not import by name. */
const LOADS_UNKNOWN_FILES =
  /\b(?:require|import)\((?!"[^"]*"[,)])|\bcreateRequire\b|\b(?:worker_threads|child_process)"/;

/** Tools write these directories, and the strings that name them are settings or ordinary words. */
const TOOL_DIRECTORIES: ReadonlySet<string> = new Set(['coverage', 'node_modules']);
/** Matches what precedes a string that is no path, as in `stream.on("data"` or `case"logs"`. */
const NO_PATH = String.raw`(?:\.(?:on|once|off|emit|addListener|removeListener)\(|[=!]=|\bcase)`;

/**
 * Returns the package's code that may run, without comments. A deployment script that the function
 * never loads does not count.
 * @param modules The package's files that are known to be loaded.
 * @param sent Its other files that a node gets.
 */
export async function runningCode(
  modules: readonly string[],
  sent: readonly string[],
): Promise<string> {
  const known = await codeOf(modules);
  if (modules.length > 0 && !LOADS_UNKNOWN_FILES.test(known)) return known;
  const scripts = sent.filter(isScript);
  return known + (await codeOf(scripts.filter((file) => !modules.includes(file))));
}

/** Whether a string in the code has the last part of a path as one of its segments. */
export function namesPath(code: string, name: string): boolean {
  const base = path.posix.basename(name);
  if (TOOL_DIRECTORIES.has(base)) return false;
  const literal = base.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`);
  return new RegExp(`(?:(?<!${NO_PATH})["'\`]|[/\\\\])${literal}["'\`/\\\\]`).test(code);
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
