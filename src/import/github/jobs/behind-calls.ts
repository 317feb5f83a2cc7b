/**
 * GitHub counts a called workflow as one job, which succeeds even if some of its own jobs are
 * skipped. In a pipeline, a skipped module skips everything downstream, so the jobs behind such a
 * call test the results of their dependencies instead of `success()`.
 */
import { withCalls } from '../../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { chargePipeline } from '../../../pipeline/work-limit.ts';
import { allOf, needOf } from '../../expression-text.ts';
import type { Sources } from '../../sources.ts';
import { entriesOf, peek, textOf, textsOf } from '../../yaml-access.ts';
import { STATUS } from '../actions/action-call.ts';

export interface Start {
  readonly needs: readonly string[];
  readonly condition: string | undefined;
}

export class JobsBehindCalls {
  readonly #jobs: ReadonlyMap<string, InputNode>;
  readonly #needs = new Map<string, readonly string[]>();
  readonly #behind = new Set<string>();

  constructor(jobs: ReadonlyMap<string, InputNode>, sources: Sources) {
    this.#jobs = jobs;
    const ids = new Map([...jobs.keys()].map((id) => [id.toLowerCase(), id]));
    const dependants = new Map([...jobs.keys()].map((id) => [id, new Set<string>()]));
    for (const [id, job] of jobs) {
      const needs = textsOf(peek(job, 'needs')).flatMap(
        (need) => ids.get(need.toLowerCase()) ?? [],
      );
      this.#needs.set(id, needs);
      for (const need of needs) dependants.get(need)!.add(id);
    }
    for (const [id, job] of jobs)
      if (dependants.get(id)!.size > 0 && maySkipJobs(job, sources))
        for (const next of dependants.get(id)!) this.#behind.add(next);
    for (const id of this.#behind) for (const next of dependants.get(id)!) this.#behind.add(next);
  }

  /** Returns the dependencies and the translated condition with which a job starts as on GitHub. */
  startOf(id: string, start: Start): Start {
    if (!this.#behind.has(id)) return start;
    const { condition } = start;
    const needs = new Set(start.needs);
    // The success of a job implies that of its dependencies, unless it has a status function.
    for (const need of needs) {
      if (!STATUS.test(textOf(peek(this.#jobs.get(need), 'if')) ?? '')) continue;
      chargePipeline(this.#needs.get(need)!.length, 'translating its dependencies');
      for (const earlier of this.#needs.get(need)!) if (earlier !== id) needs.add(earlier);
    }
    const results = [...needs].map((need) => `${needOf(need)}.result == 'success'`);
    const success = allOf(['!cancelled()', ...results]);
    if (condition === undefined || withCalls(condition, () => '') === condition)
      return { needs: [...needs], condition: allOf([success, condition ?? []].flat()) };
    if (!/\bsuccess\(\)/.test(condition)) return start;
    const explicit = withCalls(condition, (name) =>
      name === 'success' ? `(${success})` : `${name}()`,
    );
    return { needs: [...needs], condition: explicit };
  }
}

/** Whether a job calls a workflow of this repository that may skip some of its jobs. */
function maySkipJobs(job: InputNode, sources: Sources): boolean {
  const uses = textOf(peek(job, 'uses')) ?? '';
  if (!/^\.\/\.github\/workflows\/[\w.-]+$/.test(uses)) return false;
  const called = sources.readIncluded(uses.slice('./'.length));
  return (
    typeof called === 'string' ||
    entriesOf(peek(called, 'jobs')).some(
      ({ value }) => (peek(value, 'if') ?? peek(value, 'uses')) !== undefined,
    )
  );
}
