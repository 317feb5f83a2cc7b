/** Makes the module before all jobs, which is skipped or fails if the pipeline must not run. */
import { CONDITION_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { and, conditionText, isPossible, not, or, test, within } from '../conditions/condition.ts';
import type { Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import { at, has, subtreeText } from '../yaml-access.ts';
import type { Globals, Job } from './jobs.ts';
import type { Dependencies } from './needs.ts';
import { isOfMergeRequest } from './predefined.ts';
import { whenRule, type Rule } from './rules.ts';
import { askedFor } from './schedule.ts';
import { booleanText } from './variables.ts';

/** When the run must fail before any job starts, and the message. */
type Refusal = readonly [Condition, string];

/** Returns undefined if the pipeline always runs. Call it after all jobs have been translated. */
export function workflowModule(
  root: InputNode,
  dependencies: ReadonlyMap<Job, Dependencies>,
  globals: Globals,
): Draft | undefined {
  const jobs = [...dependencies.keys()];
  const runs = whenPipelineRuns(root, jobs, globals);
  const checks = [...missingNeeds(dependencies), ...missingValues(jobs, globals)]
    .filter(([when]) => isPossible(and(runs, when)))
    .map(
      ([when, why]) =>
        `[ "\${{ ${booleanText(when)} }}" = false ] ||\n  { echo "${why}" >&2; code=1; }`,
    );
  if (jobs.length === 0 || (runs === true && checks.length === 0)) return undefined;
  const run =
    checks.length === 0
      ? 'echo "the pipeline runs"'
      : ['code=0', ...checks, 'exit $code'].join('\n');
  return new Draft()
    .set('needs', `${conditionText(runs)} ${run}`.includes('needs.') ? [globals.files.module] : [])
    .set('if', runs === true ? undefined : runs && runs.text)
    .set('source', false)
    .set('run', run);
}

/** Returns the `on` of a pipeline that has no job for merge requests, for which GitLab starts none. */
export function eventsOf(jobs: readonly Job[], { isRequest, runs, isChild }: Globals): Draft {
  if (isChild || jobs.some((job) => isPossible(and(isRequest, runs, job.isIncluded))))
    return new Draft();
  return new Draft().comment('As in GitLab, merge requests start no run.').set('on', 'push');
}

/** GitLab refuses a pipeline in which a job needs an omitted one. */
function* missingNeeds(dependencies: ReadonlyMap<Job, Dependencies>): Generator<Refusal> {
  for (const [job, { byRule }] of dependencies) {
    if (job.isUnknown) continue;
    const required = (rule: Rule): Job[] =>
      (byRule.get(rule) ?? []).filter(({ isOptional }) => !isOptional).map((need) => need.job);
    for (const other of new Set(job.rules.flatMap(required))) {
      const isNeeded = whenRule(job.rules, (rule) => required(rule).includes(other));
      const why = `${job.module} needs ${other.module}, which its rules have left out`;
      // A job with a longer condition has a `todo`.
      if (fits(isNeeded) && fits(other.isIncluded))
        yield [and(isNeeded, not(other.isIncluded)), why];
    }
  }
}

/** Requires a variable from outside the file only in the runs that read it. */
function* missingValues(jobs: readonly Job[], { base, isChild }: Globals): Generator<Refusal> {
  const { declared, outside } = base.parameters;
  const reads = jobs.map(({ node, variables }) =>
    variables.reachedFrom([subtreeText(node), ...variables.names].join(' $')),
  );
  for (const [name, { isInCondition }] of outside) {
    const readers = jobs.filter(
      (job, index) => reads[index]!.has(name) || has(job.node, 'trigger'),
    );
    const started = or(...readers.map((job) => whenRule(job.rules, (rule) => askedFor(job, rule))));
    const isRead = isInCondition || readers.length === 0 || !fits(started) || within(true, started);
    const isMissing = and(isRead, test(`equals(params.${name}, null)`));
    const why = `this run reads ${name}: pass -p ${name}=VALUE, or -p ${name}= if it is not set`;
    // A followed repository does not report the other facts of a pull request, such as its labels.
    if (isOfMergeRequest(name))
      yield [and(test("equals(git.event, 'pull-request')"), isMissing), why];
    else if (isRead !== true && !isChild && declared.get(name)!['required'] !== false) {
      declared.set(name, { ...declared.get(name), required: false });
      yield [isMissing, why];
    }
  }
}

function fits(condition: Condition): boolean {
  return conditionText(condition).length <= CONDITION_LENGTH_MAX;
}

/** GitLab starts no pipeline that `workflow:rules` reject, or that has jobs only in `.pre` and `.post`. */
function whenPipelineRuns(root: InputNode, jobs: readonly Job[], globals: Globals): Condition {
  const { base, stages, runs } = globals;
  const isEdge = ({ stage }: Job): boolean => stage === 0 || stage === stages.length - 1;
  const hasJob = (some: readonly Job[]): Condition => or(...some.map((job) => job.isIncluded));
  const hasEdge = hasJob(jobs.filter(isEdge));
  const hasOther = hasEdge === false || hasJob(jobs.filter((job) => !isEdge(job)));
  const mayBeAlone = isPossible(and(runs, hasEdge, not(hasOther)));
  const condition = within(true, and(runs, !mayBeAlone || hasOther));
  if (fits(condition)) return condition;
  base.read.notes.attention(
    at(root, 'workflow') ?? root,
    'the rules that decide whether the pipeline runs give too long a condition',
    'write a shorter `if` on the first modules',
  );
  return true;
}
