/**
 * Translates the `env` of a workflow or job into pipeline `env`, or into `export` lines for values
 * that exist only at run time.
 */
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { readEntries, textOf } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import {
  Expressions,
  UntranslatableError,
  type ImportedParams,
  type JobScope,
} from './expressions.ts';

export interface Variables {
  readonly env: Map<string, string>;
  /**
   * The values of variables whose names are invalid in a shell. They are inlined wherever they are
   * used.
   */
  readonly inlined: Map<string, string>;
  /** `export` lines for variables whose values exist only at run time, such as secrets. */
  readonly exports: string[];
}

interface Surroundings {
  readonly params: ImportedParams;
  readonly notes: Notes;
  readonly scope?: Partial<JobScope>;
}

/**
 * Translates an `env` map and adds the result to `into`. The values may refer to variables that are
 * already in `into`.
 */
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
  for (const { key, value } of readEntries(node)) {
    const text = textOf(value) ?? '';
    const isName = /^[A-Za-z_]\w*$/.test(key);
    try {
      (isName ? into.env : into.inlined).set(key, expressions.value(text, value));
      known.add(key);
      if (!isName)
        notes.add(
          value,
          `the environment variable ${quote(key)} was inlined wherever it is used`,
          'to keep it as a variable, use only letters, digits and _ in its name',
        );
    } catch (error) {
      if (!(error instanceof UntranslatableError)) throw error;
      try {
        into.exports.push(...exported(key, expressions.word(text, value)));
      } catch (second) {
        if (!(second instanceof UntranslatableError)) throw second;
        notes.add(
          value,
          `the environment variable ${quote(key)} cannot be converted: ${second.message}`,
          'set it in the command',
        );
      }
    }
  }
}

/** Returns an `export` line, or no line if it would only assign the variable to itself. */
export function exported(name: string, word: string): string[] {
  return word === `"\${${name}}"` ? [] : [`export ${name}=${word}`];
}

/**
 * GitHub variables that do not become parameters: the files and directories that steps use, the
 * token, and `GITHUB_ACTIONS`.
 */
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

/**
 * Returns `env` entries for those of GitHub's default environment variables that the command uses.
 */
export function defaultVariables(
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
