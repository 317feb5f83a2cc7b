/** Computes the dependencies and the `if` condition of each GitLab job. */
import type { InputMap, InputNode } from '../../text/input.ts';
import { at, has, itemsOf, textAt, textOf, textsOf, type YamlValue } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { both, type Condition } from './rules.ts';

export interface Job {
  readonly name: string;
  /** The name of the module that the job becomes. */
  readonly module: string;
  readonly node: InputMap;
  readonly stage: number;
  readonly outputs: readonly Output[];
  readonly condition: Condition;
  /** `failure()` for `when: on_failure`, `always()` for `when: always`, and otherwise undefined. */
  readonly statusCondition: string | undefined;
}

export interface Output {
  readonly name: string;
  readonly path: string;
  /**
   * Whether this is a `dotenv` report, whose lines become environment variables in downstream jobs.
   */
  readonly isEnv: boolean;
}

export type Needs = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * Returns each job's dependencies: its `needs` if it has that key, and otherwise all jobs of
 * earlier stages.
 */
export function needsOf(
  jobs: readonly Job[],
  byName: ReadonlyMap<string, Job>,
  notes: Notes,
): Needs {
  const needs = new Map<string, ReadonlySet<string>>();
  const behind = new Map<string, ReadonlySet<string>>();
  const latestFirst = jobs.toSorted((a, b) => b.stage - a.stage);
  for (const job of jobs.toSorted((a, b) => a.stage - b.stage)) {
    const own = new Set<string>();
    const all = new Set<string>();
    const add = (name: string): void => {
      own.add(name);
      all.add(name);
      for (const each of behind.get(name) ?? []) all.add(each);
    };
    if (job.node.entries.some(({ key }) => key === 'needs'))
      for (const item of itemsOf(at(job.node, 'needs'))) {
        const name = needed(item, byName, notes);
        if (name !== undefined) add(name);
      }
    else
      for (const other of latestFirst)
        // Omit transitive dependencies, except for jobs with artifacts: GitLab passes those to all
        // later stages.
        if (other.stage < job.stage && (!all.has(other.name) || other.outputs.length > 0))
          add(other.name);
    needs.set(job.name, own);
    behind.set(job.name, all);
  }
  return needs;
}

function needed(
  item: InputNode,
  byName: ReadonlyMap<string, Job>,
  notes: Notes,
): string | undefined {
  const name = textOf(item) ?? textAt(item, 'job') ?? '';
  const isElsewhere = has(item, 'project') || has(item, 'pipeline');
  if (byName.has(name) && !isElsewhere) return name;
  if (textAt(item, 'optional') !== 'true' && !isElsewhere)
    notes.add(
      item,
      `the dependency \`${name}\` is not a job in this file`,
      'the module does not wait for it',
    );
  return undefined;
}

/**
 * Whether any upstream job may be skipped. In GitLab, a skipped job does not block downstream jobs.
 */
export function hasSkippableUpstream(
  job: Job,
  needs: Needs,
  byName: ReadonlyMap<string, Job>,
): boolean {
  const seen = new Set<string>();
  const open = [...needs.get(job.name)!];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    if (seen.has(name)) continue;
    seen.add(name);
    const { condition, statusCondition: standing } = byName.get(name)!;
    if (condition !== true || standing === 'failure()') return true;
    open.push(...(needs.get(name) ?? []));
  }
  return false;
}

export function conditionText(
  { condition, statusCondition: standing }: Job,
  unsure: boolean,
): YamlValue | undefined {
  const base = standing ?? (unsure ? '!failure() && !cancelled()' : true);
  const all = both(base, condition);
  return all === true ? undefined : all;
}

/** Whether the job `node` downloads the artifacts of the job called `name`. */
export function downloadsArtifactsOf(node: InputMap, name: string): boolean {
  const isRefused = itemsOf(at(node, 'needs')).some(
    (item) => textAt(item, 'job') === name && textAt(item, 'artifacts') === 'false',
  );
  const isChosen =
    !node.entries.some(({ key }) => key === 'dependencies') ||
    textsOf(at(node, 'dependencies')).includes(name);
  return isChosen && !isRefused;
}
