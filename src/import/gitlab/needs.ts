/** Finds the jobs that each job waits for, and those whose artifacts it receives. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { at, has, markRead, subtreeText } from '../yaml-access.ts';
import type { Job } from './jobs.ts';
import { parallelOf } from './parallel.ts';
import type { Reader } from './reader.ts';
import type { Rule } from './rules.ts';

const STEPS_PER_EDGE = 10;

export interface Need {
  readonly job: Job;
  readonly isOptional: boolean;
  readonly hasArtifacts: boolean;
}

export interface Dependencies {
  /** The `needs` of each rule that has any, or of the job. Other rules wait for earlier stages. */
  readonly byRule: ReadonlyMap<Rule, readonly Need[]>;
  /** The jobs to wait for, without those of earlier stages that others wait for already. */
  readonly direct: readonly Job[];
  /** All jobs that end before this one starts. */
  readonly upstream: ReadonlySet<Job>;
  /** The jobs whose artifacts it receives, in the order in which they are extracted. */
  readonly sources: readonly Job[];
}

/** Returns the dependencies of all jobs. Each job comes after those that it waits for. */
export function dependenciesOf(jobs: readonly Job[], read: Reader): Map<Job, Dependencies> {
  const byKey = Map.groupBy(jobs, ({ key }) => key);
  const byName = Map.groupBy(jobs, ({ name }) => name);
  const named = (name: string): readonly Job[] => byKey.get(name) ?? byName.get(name) ?? [];
  const inOrder = jobs.toSorted((a, b) => a.stage - b.stage);
  const done = new Map<Job, Dependencies>();
  const open = new Set<Job>();

  const visit = (job: Job): Dependencies => {
    chargePipeline(STEPS_PER_EDGE * jobs.length, 'ordering its jobs');
    open.add(job);
    const rules = job.rules.filter(({ when, applies }) => when !== 'never' && applies !== false);
    const byRule = new Map<Rule, readonly Need[]>();
    const [chosen] = read.notes.during(() => {
      const isEarlier = (other: Job): boolean => other.stage <= job.stage && !open.has(other);
      for (const rule of job.rules)
        if (rule.needs !== undefined) byRule.set(rule, needsOf(rule.needs, named, isEarlier, read));
      if (new Set(rules.map(({ needs }) => needs)).size > 1)
        read.notes.info(
          job.node,
          `the rules of ${quote(job.key)} have different \`needs\``,
          'the module waits for all of them, and gets the artifacts of all',
        );
      return read.flatList(at(job.node, 'dependencies'))?.flatMap((item) => {
        const found = named(read.text(item) ?? '').filter(isEarlier);
        return found.length > 0 ? found : (read.invalid(item, 'the name of an earlier job') ?? []);
      });
    }, job.reasons);
    const needs = rules.flatMap((rule) => byRule.get(rule) ?? []);
    const isStaged = job.isUnknown ? byRule.size === 0 : rules.some((rule) => !byRule.has(rule));
    const earlier = isStaged ? inOrder.filter(({ stage }) => stage < job.stage) : [];
    const direct = new Set(needs.map((need) => need.job));
    const upstream = new Set<Job>();
    for (const other of [...direct, ...earlier.toReversed()]) {
      if (upstream.has(other)) continue;
      const above = (done.get(other) ?? visit(other)).upstream;
      chargePipeline(STEPS_PER_EDGE * above.size, 'ordering its jobs');
      direct.add(other);
      for (const each of [other, ...above]) upstream.add(each);
    }
    const offered = new Set([
      ...earlier,
      ...needs.filter(({ hasArtifacts }) => hasArtifacts).map((need) => need.job),
    ]);
    const result = {
      byRule,
      direct: inOrder.filter((other) => direct.has(other)),
      upstream,
      sources: inOrder.filter((other) => offered.has(other) && (chosen?.includes(other) ?? true)),
    };
    open.delete(job);
    done.set(job, result);
    return result;
  };

  for (const job of inOrder) if (!done.has(job)) visit(job);
  return done;
}

function needsOf(
  list: InputNode,
  named: (name: string) => readonly Job[],
  isEarlier: (job: Job) => boolean,
  read: Reader,
): Need[] {
  return (list.kind === 'map' ? [list] : (read.flatList(list) ?? [])).flatMap((item) => {
    if (has(item, 'project') || has(item, 'pipeline')) {
      read.notes.attention(
        markRead(item),
        `the job needs ${quote(subtreeText(item))} of another pipeline`,
        'pass its artifacts as a file parameter',
      );
      return [];
    }
    const name = read.named(item, 'job') ?? '';
    const isOptional = read.flag(at(item, 'optional')) ?? false;
    const hasArtifacts = read.flag(at(item, 'artifacts')) ?? true;
    const copies = parallelOf(name, at(item, 'parallel'), read)?.copies.map((copy) => copy.name);
    read.notes.unread(item, {}, 'needs');
    return (copies ?? [name]).flatMap((each) => {
      const jobs = named(each);
      const what = `the job ${quote(each)} in \`needs\``;
      if (jobs.length === 0 && isOptional)
        read.notes.info(item, `${what} is not defined`, 'it is optional, so nothing waits for it');
      else if (jobs.length === 0 || !jobs.every(isEarlier))
        read.notes.attention(
          item,
          `${what} ${jobs.length === 0 ? 'is not defined' : 'cannot run first'}`,
          "correct the module's `needs`",
        );
      return jobs.filter(isEarlier).map((job) => ({ job, isOptional, hasArtifacts }));
    });
  });
}
