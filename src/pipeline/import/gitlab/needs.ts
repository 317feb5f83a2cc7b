/** What a job waits for, and when it is executed after that. */
import type { InputMap, InputNode } from '../../text/input.ts';
import { at, has, itemsOf, textAt, textOf, textsOf, type Plain } from '../node.ts';
import type { Notes } from '../notes.ts';
import { both, type Condition } from './rules.ts';

export interface Job {
  readonly name: string;
  /** What its module is called. */
  readonly module: string;
  readonly node: InputMap;
  readonly stage: number;
  readonly outputs: readonly Output[];
  readonly condition: Condition;
  /** Executed only when something has failed, or always. */
  readonly standing: string | undefined;
}

export interface Output {
  readonly name: string;
  readonly path: string;
  /** Its lines are variables of the jobs behind it. */
  readonly isEnv: boolean;
}

export type Needs = ReadonlyMap<string, ReadonlySet<string>>;

/** What a job waits for: what it says, or all of the stages before its own. */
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
        // What leaves files is needed itself: they go to all stages behind it.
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
      `the need \`${name}\``,
      'it is no job of this file: the module does not wait for it',
    );
  return undefined;
}

/** Whether something before it may be skipped, which keeps nobody waiting at GitLab. */
export function isUnsure(job: Job, needs: Needs, byName: ReadonlyMap<string, Job>): boolean {
  const seen = new Set<string>();
  const open = [...needs.get(job.name)!];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    if (seen.has(name)) continue;
    seen.add(name);
    const { condition, standing } = byName.get(name)!;
    if (condition !== true || standing === 'failure()') return true;
    open.push(...(needs.get(name) ?? []));
  }
  return false;
}

export function conditionText({ condition, standing }: Job, unsure: boolean): Plain | undefined {
  const base = standing ?? (unsure ? '!failure() && !cancelled()' : true);
  const all = both(base, condition);
  return all === true ? undefined : all;
}

/** Whether a job gets the files of another one. */
export function isTaken(node: InputMap, name: string): boolean {
  const isRefused = itemsOf(at(node, 'needs')).some(
    (item) => textAt(item, 'job') === name && textAt(item, 'artifacts') === 'false',
  );
  const isChosen =
    !node.entries.some(({ key }) => key === 'dependencies') ||
    textsOf(at(node, 'dependencies')).includes(name);
  return isChosen && !isRefused;
}
