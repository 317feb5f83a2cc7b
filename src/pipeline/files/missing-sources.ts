/**
 * Finds commands that cannot work: the first thing they do is to read a file that lies beside the pipeline, and that is not
 * in the work folder. Only what is certain is told: whatever comes later in a command may have been made before.
 */
import { lstatSync } from 'node:fs';
import path from 'node:path';
import { hasExpression } from '../expressions/syntax.ts';
import { commandOf } from '../fields/module/action/action.ts';
import { programOf } from '../fields/module/action/shell.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { NOWHERE, Problems, quote } from '../text/problems.ts';
import type { FoundSource } from './find-source.ts';

/** Programs whose first argument that is no option is the file that they execute. */
const interpreters =
  /^(?:(?:ba|da|z|k|fi)?sh|source|\.|python[\d.]*|node|ruby|perl|php|Rscript|julia|lua|tclsh|pwsh)$/;
/** With these the program is not in a file. */
const inline = /^-(?:[a-z]*[cemprs]|-eval|-print|-import|-require|-test)$/i;
/** Programs that read all of their arguments that are files. */
const readers = /^(?:cat|head|tail|wc|sort|sha256sum|md5sum)$/;
/** Stand before the program. */
const wrappers = /^(?:exec|time|command|nohup|env|sudo|[A-Za-z_]\w*=.*)$/;

/** @throws SkeinError PIPELINE_INVALID */
export function checkBeside(pipeline: Pipeline, source: FoundSource | undefined): void {
  const { directory, file, text, actionSpans } = pipeline.origin;
  if (directory === null) return;
  const problems = new Problems(file, text);
  for (const module of pipeline.modules) {
    const action = commandOf(module.action);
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
          `module ${quote(module.name)}: \`run\` needs ${quote(name)}, which lies beside the pipeline and does not come along`,
          { hint },
        );
    }
  }
  problems.throwIfAny();
}

/** @returns the line to add; undefined when the file comes along. */
function hintFor(
  module: PipelineModule,
  where: string,
  source: FoundSource | undefined,
  patterns: readonly string[],
): string | undefined {
  if (patterns.length === 0)
    return 'add `source: .` to the pipeline: what lies beside it is in the work folder then';
  if (source === undefined || module.source === null)
    return 'remove `source: false` from the module';
  const by = source.awayBy(where);
  if (by === undefined) return undefined;
  const named = JSON.stringify([...patterns, where])
    .replaceAll(/"([\w./-]+)"/g, '$1')
    .replaceAll(',', ', ');
  return `${by === '' ? '' : `${by} leaves it out: `}name it, \`source: ${named}\``;
}

function isFile(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false })?.isFile() === true;
}

/** Relative paths that a command reads before it has done anything else. */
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

/** Of its first simple command; none when it may not be executed, or may fail. */
function firstWords(command: string): string[] {
  const lines = command
    .replaceAll(/\$\{\{[^]*?\}\}/g, '$X')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .map((each) => each.trim());
  const line = lines.find((each) => !/^(?:#|set\s|$)/.test(each)) ?? '';
  const simple = /^(?:"[^"]*"|'[^']*'|[^"'\s;&|<>()`]+|[ \t]+)*/.exec(line)?.[0] ?? '';
  const rest = line.slice(simple.length).trimStart();
  // What follows may bring the file, or do without.
  if (rest !== '' && !/^(?:;|&&|\||\d?>)/.test(rest)) return [];
  if (line.includes('||')) return [];
  if (/^(?:if|while|until|for|case|function|test|!|\[\[?|\{)(?:\s|$)/.test(simple)) return [];
  return (simple.match(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g) ?? []).map((word) =>
    word.replaceAll(/["']/g, ''),
  );
}

function isRelative(word: string): boolean {
  return /^[^-/~$*?[{\\][^$*?[{\\]*$/.test(word) && !word.includes('://');
}
