/** Guesses from a failed module's output that it lacked a file of a dependency. */
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { inputAdvice, outputWith } from './unpassed-files.ts';
import { scriptOf } from '../../../records/actions.ts';

/** Each matches a common program's complaint, and captures the path. The first match decides. */
const COMPLAINTS = [
  /(?:no such file or directory|cannot find module|no rule to make target)[^'"\u2018`]{0,20}['"\u2018`]([^'"\u2019]+)/i,
  /(?:cannot|can't|could not|unable to) (?:open|find(?! package )|stat|access|read|cd to)(?: file| jarfile)? ['"\u2018]?([^\s'"\u2019:]+)/i,
  /([^\s'"\u2018\u2019:]+)['"\u2019]?:? (?:cannot open: )?(?:no such file|does not exist)/i,
  /(\.\/[^\s:]+): not found/,
];
const LINE_LENGTH_MAX = 500;
const LINES_MAX = 20;
const RULE = '`needs` passes no files.';

export function missingFileHint(
  run: RunSpec,
  module: ModuleSpec,
  tail: string,
): string | undefined {
  const paths = missingPaths(tail);
  const { inputs } = filesOf(module);
  const needs = module.needs
    .filter((at) => module.after?.includes(at) !== true)
    .map((at) => ({
      need: run.modules[at]!,
      taken: inputs.filter((input) => 'module' in input).filter((input) => input.module === at),
    }));
  for (const path of paths) {
    for (const { need, taken } of needs) {
      const output = outputWith(filesOf(need).outputs, path);
      if (output === undefined) continue;
      const input = taken.find((each) => each.output === output.name);
      return input === undefined
        ? `${RULE} To get ${path} from ${need.name}, ${inputAdvice(need.name, output.name)}.`
        : `Inputs are not in the working directory. For ${path}, use the path in "$${input.variable}".`;
    }
  }
  const [path] = paths;
  if (path === undefined) return undefined;
  // A user who already takes a dependency's files knows the rule, and has more likely made a typo.
  const suspect =
    needs.find(({ need }) => scriptOf(need.action)?.includes(path)) ??
    needs.find(({ need, taken }) => taken.length === 0 && need.wait === undefined);
  if (suspect === undefined) return undefined;
  const { name } = suspect.need;
  return `${RULE} If ${name} makes ${path}, give it \`outputs: { file: ${JSON.stringify(path)} }\`. In ${module.name}, ${inputAdvice(name, 'file')}.`;
}

/** Returns the paths in the working directory that the output calls missing. */
function missingPaths(tail: string): string[] {
  return tail
    .split('\n')
    .slice(-LINES_MAX)
    .filter((text) => text.length <= LINE_LENGTH_MAX)
    .flatMap((text) => COMPLAINTS.map((pattern) => pattern.exec(text)?.[1]).find(Boolean) ?? [])
    .map((path) => path.replace(/^\.\/|^\/(?:.*\/x\d+|skein)\/work\//, ''))
    .filter((path) => !/^(?:[/~]|\.\.)/.test(path));
}
