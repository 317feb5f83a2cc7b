/**
 * Detects commands that start by reading a file which exists next to the pipeline but is not among
 * the source files. Only the first command is examined, because later ones may read files that
 * earlier ones created.
 */
import path from 'node:path';
import { hasExpression } from '../../expressions/syntax.ts';
import { commandOf, type PipelineAction } from '../../fields/module/action/action.ts';
import { programOf } from '../../fields/module/action/shell.ts';
import type { Pipeline, PipelineModule } from '../../model.ts';
import { interpreterPattern } from '../../shell/interpreters.ts';
import { scanShell } from '../../shell/scanner.ts';
import { wrapperPattern } from '../../shell/wrappers.ts';
import { NOWHERE, Problems, quote } from '../../text/problems.ts';
import type { FoundSource } from './find-source.ts';
import { selects } from './source-selection.ts';
import { existsSync, lstatSync } from '../../disk.ts';
import { inputAdvice, outputWith } from '../hints/unpassed-files.ts';

/** Programs that run the file named by their first non-option argument. */
const interpreters = new RegExp(`^(?:${interpreterPattern('missing-sources')}|source|[.])$`);
/** Interpreter options after which the next argument is not a script file. */
const inline = /^-(?:[a-z]*[cemprs]|-eval|-print|-import|-require|-test)$/i;
/** Programs that read every file argument. */
const readers = /^(?:cat|head|tail|wc|sort|sha256sum|md5sum)$/;
/** Prefixes that can precede the program in a shell command, such as `sudo` or `NAME=value`. */
const wrappers = new RegExp(String.raw`^(?:${wrapperPattern('missing-sources')}|[A-Za-z_]\w*=.*)$`);
/** A word that has substitutions, operators and spaces only in quotes. */
const plainWord = /^(?:"[^"]*"|'[^']*'|[^"'\s;&|<>()`])*$/;
/** What may follow a command that must succeed. */
const plainEnd = /^\s*(?:$|[;|]|&&|\d?>|#[^"'&<()`]*$)/;

/** @throws SkeinError PIPELINE_INVALID */
export function checkMissingSources(pipeline: Pipeline, source: FoundSource | undefined): void {
  const { directory, file, text, actionSpans } = pipeline.origin;
  if (directory === null || (pipeline.remote !== undefined && source === undefined)) return;
  const problems = new Problems(file, text);
  for (const module of pipeline.modules) {
    const action = firstCommandOf(module.action);
    if (action === undefined || programOf(action) !== undefined) continue;
    const within = path.posix.join(module.source ?? '', action.folder ?? '');
    if (hasExpression(within) || path.isAbsolute(within)) continue;
    const folder = path.join(source?.root ?? directory, within);
    for (const name of filesReadFirst(action.command)) {
      const where = path.posix.join(within, name);
      if (where.startsWith('..') || !isFile(path.join(folder, name))) continue;
      const hint = hintFor(module, where, source, pipeline.source);
      if (hint !== undefined)
        problems.add(
          actionSpans.get(module.name) ?? NOWHERE,
          `module ${quote(module.name)}: \`run\` needs ${quote(name)}, which is next to the pipeline file but not among the source files`,
          { hint: dependencyHint(pipeline, module, name) + hint },
        );
    }
  }
  problems.throwIfAny();
}

/** The local file may be left over from a build by hand. Returns the start of a hint, or ''. */
function dependencyHint({ modules }: Pipeline, { needs }: PipelineModule, file: string): string {
  for (const need of modules.filter(({ name }) => needs.includes(name))) {
    const output = outputWith(need.files.outputs, file);
    if (output !== undefined)
      return `\`needs\` passes no files: to get it from ${quote(need.name)}, ${inputAdvice(need.name, output.name)}; for the local file, `;
  }
  return '';
}

/** Returns the command that runs before anything else could have created a file. */
function firstCommandOf(action: PipelineAction): ReturnType<typeof commandOf> {
  if (action.type !== 'steps') return commandOf(action);
  const [first] = action.steps;
  const isRequired =
    first !== undefined && (first.condition ?? first.continueOnError) === undefined;
  return isRequired ? { type: 'run', ...first } : undefined;
}

/** Returns a hint on how to include the file, or undefined if it is already included. */
function hintFor(
  module: PipelineModule,
  where: string,
  source: FoundSource | undefined,
  patterns: readonly string[],
): string | undefined {
  if (patterns.length === 0)
    return 'add `source: .` to the pipeline to copy its directory into the working directory';
  if (source === undefined || module.source === null)
    return 'remove `source: false` from the module';
  const by = source.excludedBy(where);
  if (by === undefined) {
    const own = path.posix.relative(module.source, where);
    return selects(module.sourcePaths ?? [])(own)
      ? undefined
      : "include it in the module's `source`";
  }
  const named = JSON.stringify([...patterns, where])
    .replaceAll(/"([\w./-]+)"/g, '$1')
    .replaceAll(',', ', ');
  return `${by === '' ? '' : `${by} excludes it; `}include it with \`source: ${named}\``;
}

function isFile(file: string): boolean {
  return existsSync(file) && lstatSync(file, { throwIfNoEntry: false })?.isFile() === true;
}

/** Returns the relative paths that a command reads before it does anything else. */
export function filesReadFirst(command: string): string[] {
  const words = firstWords(command);
  while (words[0] !== undefined && wrappers.test(words[0])) words.shift();
  const [program = '', ...given] = words;
  if (program !== '.' && program.includes('/')) return [program].filter(isRelative);
  if (readers.test(program)) return given.filter(isRelative);
  if (!interpreters.test(program)) return [];
  const at = given.findIndex((word) => !word.startsWith('-'));
  if (at === -1 || given.slice(0, at).some((word) => inline.test(word))) return [];
  return [given[at]!].filter(isRelative);
}

/**
 * Returns the words of the first simple command, or none if it is conditional or allowed to fail.
 */
function firstWords(command: string): string[] {
  const lines = command
    .replaceAll(/\$\{\{[^]*?\}\}/g, '$X')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .map((each) => each.trim());
  const line = lines.find((each) => !/^(?:#|set\s|$)/.test(each)) ?? '';
  const { commands } = scanShell(line);
  const words: string[] = [];
  let end = 0;
  for (const { text, start } of commands.find((each) => each.words[0]!.start === 0)?.words ?? []) {
    if (line.slice(end, start).trim() !== '') break;
    words.push(text);
    end = start + text.length;
  }
  // Skip commands that continue with other shell syntax, which may create the file or tolerate its
  // absence.
  const isPlain = words.every((word) => plainWord.test(word)) && plainEnd.test(line.slice(end));
  if (!isPlain || line.includes('||')) return [];
  return words.map((word) => word.replaceAll(/["']/g, ''));
}

function isRelative(word: string): boolean {
  return /^[^-/~$*?[{\\][^$*?[{\\]*$/.test(word) && !word.includes('://');
}
