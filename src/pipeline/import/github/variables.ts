/** `env` of workflow and job: variables of a pipeline, or lines of the command for what only the shell can say. */
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { namedIn, textOf } from '../node.ts';
import type { Notes } from '../notes.ts';
import { Expressions, Unsayable, type ImportedParams, type JobScope } from './expressions.ts';

export interface Variables {
  readonly env: Map<string, string>;
  /** Those whose names no shell can read: what they stand for. */
  readonly inlined: Map<string, string>;
  /** Those that hold what only the shell knows, such as secrets. */
  readonly exports: string[];
}

interface Surroundings {
  readonly params: ImportedParams;
  readonly notes: Notes;
  readonly scope?: Partial<JobScope>;
}

/** @param into gets them; what is in it is known to all of them. */
export function readVariables(
  node: InputNode | undefined,
  { params, notes, scope }: Surroundings,
  into: Variables,
): void {
  const known = new Set([...(scope?.env ?? []), ...into.env.keys()]);
  const expressions = new Expressions({
    id: '',
    changesEnv: false,
    runnerOs: undefined,
    asked: new Set(),
    tolerated: new Set(),
    ports: new Map(),
    ...scope,
    params,
    notes,
    env: known,
    inlined: into.inlined,
  });
  for (const { key, value } of namedIn(node)) {
    const text = textOf(value) ?? '';
    const isName = /^[A-Za-z_]\w*$/.test(key);
    try {
      (isName ? into.env : into.inlined).set(key, expressions.value(text, value));
      known.add(key);
      if (!isName)
        notes.add(
          value,
          `the variable ${quote(key)}`,
          'names have letters, digits and _: its value stands where it is used',
        );
    } catch (error) {
      if (!(error instanceof Unsayable)) throw error;
      try {
        into.exports.push(...exported(key, expressions.word(text, value)));
      } catch (second) {
        if (!(second instanceof Unsayable)) throw second;
        notes.add(value, `the variable ${quote(key)}: ${second.message}`, 'set it in the commands');
      }
    }
  }
}

/** @returns nothing for a variable that is there already. */
export function exported(name: string, word: string): string[] {
  return word === `"\${${name}}"` ? [] : [`export ${name}=${word}`];
}

/** Those that steps find in files or folders of their own, and the secret. */
const otherwiseSet =
  /^(?:GITHUB_(?:ACTIONS|ENV|OUTPUT|PATH|STATE|STEP_SUMMARY|TOKEN|WORKSPACE)|RUNNER_(?:TEMP|TOOL_CACHE))$/;
const known: Readonly<Record<string, string>> = {
  GITHUB_API_URL: 'https://api.github.com',
  GITHUB_RUN_ATTEMPT: '1',
  GITHUB_RUN_ID: '${{ run.id }}',
  GITHUB_RUN_NUMBER: '${{ run.id }}',
  GITHUB_SERVER_URL: 'https://github.com',
  GITHUB_WORKFLOW: '${{ run.name }}',
};

/** Variables that GitHub sets for each command, as far as this one reads them. */
export function usualVariables(
  command: string,
  { id, runnerOs }: Pick<JobScope, 'id' | 'runnerOs'>,
  params: ImportedParams,
  node: InputNode,
): [string, string][] {
  const names = new Set(
    Array.from(command.matchAll(/(?<=\$\{?)(?:GITHUB|RUNNER)_[A-Z_]+\b/g), ([name]) => name),
  );
  return [...names]
    .filter((name) => !otherwiseSet.test(name))
    .map((name) => {
      if (Object.hasOwn(known, name)) return [name, known[name]!];
      if (name === 'GITHUB_JOB') return [name, id];
      if (name === 'RUNNER_OS' && runnerOs !== undefined) return [name, `\${{ ${runnerOs} }}`];
      const written = name.toLowerCase().replace('_', '.');
      return [name, `\${{ ${params.add(written, written, node)} }}`];
    });
}
