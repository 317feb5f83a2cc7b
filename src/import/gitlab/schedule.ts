/**
 * Translates when a job runs into `needs`, `if` and modules that wait.
 *
 * Skein has one state, skipped, for three of GitLab's. A job may be omitted by its rules, skipped
 * because of another job, or manual and not started. Later stages ignore all three. A job with
 * `needs` ignores only an optional dependency that is omitted.
 */
import { CONDITION_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import { asTemplate } from '../../pipeline/expressions/renaming.ts';
import { quote } from '../../pipeline/text/problems.ts';
import {
  and,
  conditionText,
  isPossible,
  not,
  or,
  partsOf,
  test,
  within,
  type Condition,
} from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import { needOf } from '../expression-text.ts';
import { oneLine } from '../notes.ts';
import { at, has, type YamlValue } from '../yaml-access.ts';
import { environmentName } from './environments.ts';
import type { Job, ModuleNames } from './jobs.ts';
import type { Dependencies, Need } from './needs.ts';
import { whenRule, type Rule } from './rules.ts';

export interface Start {
  readonly needs: readonly string[];
  readonly condition: string | boolean | undefined;
  /** The approvals and the delays before the job, by module name. */
  readonly waits: ReadonlyMap<string, Draft>;
}

/** What the `if` of a module says about the status that Skein passes downstream. */
type Kind =
  /** It has no `if`, and neither has anything upstream. So it is skipped only after a failure. */
  | 'certain'
  /** It runs only if everything upstream has succeeded. */
  | 'ordinary'
  | 'other';

/** Stands for the `success()` that Skein implies. */
const SUCCESS = test('success()');
const FAILURE = test('failure()');
const NOT_CANCELLED = not(test('cancelled()'));

export class Schedule {
  readonly #names: ModuleNames;
  /** The module that must succeed before any job runs. */
  readonly #workflow: string | undefined;
  readonly #files: string;
  readonly #kinds = new Map<Job, Kind>();

  constructor(names: ModuleNames, workflow: string | undefined, files: string) {
    this.#names = names;
    this.#workflow = workflow;
    this.#files = files;
  }

  /** Call it for each job after those that it waits for. */
  startOf(job: Job, dependencies: Dependencies): Start {
    const start = this.#byRules(job, dependencies);
    const environment = environmentName(job);
    const isApproved = job.rules.every(
      (rule) => rule.when === 'never' || (rule.when === 'manual' && isWaiting(rule)),
    );
    if (environment === undefined || isApproved) return start;
    const name = this.#names.take(`approve-${job.module}`);
    job.variables.read.notes.info(
      at(job.node, 'environment')!,
      `the environment ${quote(environment)} became the approval ${quote(name)}, because its protection rules are not in the file`,
      'if it has none, replace the `wait` of that module with `run: echo`',
    );
    const question = `Run ${job.name} in the environment ${environment.slice(0, 100)}?`;
    const approval = waitModule(start, { message: asTemplate(oneLine(question)) });
    const approved = conditionText(and(NOT_CANCELLED, hasResult(name, 'success')));
    return {
      needs: [name],
      condition: hasStatus(start.condition) ? approved : undefined,
      waits: new Map([...start.waits, [name, approval]]),
    };
  }

  #byRules(job: Job, dependencies: Dependencies): Start {
    const direct = dependencies.direct.map(({ module }) => module);
    const unknown = { needs: direct, condition: 'always()', waits: new Map<string, Draft>() };
    this.#kinds.set(job, 'other');
    if (job.isUnknown) return unknown;
    const rules = job.rules.filter((rule) =>
      isPossible(whenRule(job.rules, (one) => one === rule)),
    );
    const ready = (rule: Rule): Condition => this.#ready(job, rule, dependencies);
    const waits = new Map<string, Draft>();
    const passed = new Map<Rule, Condition>();
    let isOrdinary = true;
    for (const [delay, group] of Map.groupBy(rules.filter(isWaiting), (rule) => rule.startIn)) {
      const name = this.#names.take(`${job.module}-${delay === undefined ? 'approval' : 'delay'}`);
      const start = this.#start(direct, ruled(job.rules, group, ready));
      waits.set(name, waitModule(start, waitOf(job, delay)));
      isOrdinary &&= !hasStatus(start.condition);
      const isOnly = isOrdinary && group.length === rules.length;
      for (const rule of group)
        passed.set(rule, isOnly ? SUCCESS : and(NOT_CANCELLED, hasResult(name, 'success')));
    }
    const waited = or(...passed.values());
    const unwaited = rules.filter((rule) => !passed.has(rule));
    // For these rules the waits are skipped, so `success()` would be false.
    const readyWithout = (rule: Rule): Condition =>
      this.#ready(job, rule, dependencies, waits.size === 0);
    const condition = or(waited, ruled(job.rules, unwaited, readyWithout));
    const start = this.#start(
      [...(unwaited.length === 0 && waits.size > 0 ? [] : direct), ...waits.keys()],
      condition,
    );
    if (String(start.condition).length > CONDITION_LENGTH_MAX) {
      const what = `the rules of ${quote(job.key)} give too long a condition`;
      job.variables.read.notes.attention(job.node, what, 'write a shorter `if`');
      return unknown;
    }
    if (!hasStatus(start.condition) && !has(job.node, 'trigger')) {
      const isCertain = start.condition === undefined && waits.size === 0;
      const above = dependencies.direct.every((other) => this.#kinds.get(other) === 'certain');
      this.#kinds.set(job, isCertain && above ? 'certain' : 'ordinary');
    }
    return { ...start, waits };
  }

  #start(direct: readonly string[], given: Condition): Omit<Start, 'waits'> {
    const workflow = this.#workflow;
    const rest = withoutSuccess(given);
    const isImplied = rest !== undefined || given === false;
    const condition =
      rest ?? (workflow === undefined ? given : and(hasResult(workflow, 'success'), given));
    const text = conditionText(condition);
    const needs = [
      ...(workflow !== undefined && (!isImplied || direct.length === 0) ? [workflow] : []),
      ...(text.includes(`needs.${this.#files}.`) ? [this.#files] : []),
      ...direct,
    ];
    if (condition === true) return { needs, condition: undefined };
    return { needs, condition: condition === false ? false : text };
  }

  /**
   * Returns when the jobs before this one have ended as a rule requires.
   * @param mayImply Whether the module needs only those jobs, so that `success()` may stand for them.
   */
  #ready(job: Job, rule: Rule, { byRule, direct }: Dependencies, mayImply = true): Condition {
    const needs = byRule.get(rule);
    const asked = askedFor(job, rule);
    if (rule.when === 'always') return NOT_CANCELLED;
    if (needs === undefined) {
      if (rule.when === 'on_failure') return direct.length > 0 && FAILURE;
      const isCertain = mayImply && direct.every((other) => this.#kinds.get(other) === 'certain');
      return and(isCertain ? SUCCESS : and(not(FAILURE), NOT_CANCELLED), asked);
    }
    const isOmitted = (need: Need): Condition =>
      need.isOptional && within(job.isIncluded, not(need.job.isIncluded));
    const each = (holds: (other: Job) => Condition): Condition[] =>
      needs.map((need) => or(isOmitted(need), holds(need.job)));
    const ran = ({ module }: Job): Condition => not(hasResult(module, 'skipped'));
    if (rule.when === 'on_failure') {
      const failed = needs.map((need) => hasResult(need.job.module, 'failure'));
      return and(NOT_CANCELLED, or(...failed), ...(needs.length > 1 ? each(ran) : []));
    }
    const isOrdinary =
      mayImply &&
      needs.length === direct.length &&
      needs.every((need) => isOmitted(need) === false && this.#kinds.get(need.job) !== 'other');
    const succeeded = each(({ module }) => hasResult(module, 'success'));
    return and(isOrdinary ? SUCCESS : and(NOT_CANCELLED, ...succeeded), asked);
  }
}

/** Returns when one of the `chosen` rules is the first that matches, and is ready. */
function ruled(
  rules: readonly Rule[],
  chosen: readonly Rule[],
  ready: (rule: Rule) => Condition,
): Condition {
  const groups = Map.groupBy(chosen, (rule) => conditionText(ready(rule)));
  const cases = Array.from(groups.values(), (group) => {
    const matches = within(
      true,
      whenRule(rules, (rule) => group.includes(rule)),
    );
    return and(ready(group[0]!), matches);
  });
  // Write what all cases have in common, such as `success()`, only once.
  const common = partsOf(cases[0] ?? true, '&&').filter((part) =>
    cases.every((one) =>
      partsOf(one, '&&').some((each) => conditionText(each) === conditionText(part)),
    ),
  );
  return and(...common, or(...cases));
}

/** Returns the rest of a condition that starts with `success()` and asks for no other status. */
function withoutSuccess(condition: Condition): Condition | undefined {
  const [first, ...parts] = partsOf(condition, '&&');
  const rest = and(...parts);
  return first === SUCCESS && !hasStatus(conditionText(rest)) ? rest : undefined;
}

function hasStatus(condition: Start['condition']): boolean {
  const code = String(condition).replaceAll(/'[^']*'/g, '');
  return /\b(?:success|failure|cancelled|always)\(\)/.test(code);
}

/** Whether a rule holds back what is behind the job, for a delay or until someone starts it. */
function isWaiting({ when, allowFailure }: Rule): boolean {
  return when === 'delayed' || (when === 'manual' && allowFailure !== true);
}

/** Returns when a rule lets the job start. An optional manual job needs its parameter. */
export function askedFor({ key, node, variables }: Job, rule: Rule): Condition {
  if (rule.when !== 'manual' || isWaiting(rule)) return true;
  const { read, parameters } = variables;
  const name = `run-${key.replaceAll(/[^\w-]+/g, '-').slice(0, 100)}`;
  const description = `Runs the manual job ${oneLine(key)}`;
  const taken = parameters.declared.get(name)?.['description'] ?? description;
  if (taken !== description)
    read.notes.attention(node, `two manual jobs share the parameter ${name}`, 'add another one');
  read.notes.info(
    at(node, 'when') ?? node,
    `${quote(key)} is a manual job`,
    `pass -p ${name}=true to run it`,
  );
  return test(parameters.declare(name, { type: 'boolean', default: false, description }));
}

function waitModule({ needs, condition }: Omit<Start, 'waits'>, wait: YamlValue): Draft {
  return new Draft().set('needs', needs).set('if', condition).set('wait', wait);
}

function waitOf({ name, node, variables }: Job, delay: string | undefined): YamlValue {
  if (delay !== undefined) return { duration: delay };
  const message = variables.read.text(at(node, 'manual_confirmation')) ?? `Run ${name}?`;
  return { message: asTemplate(oneLine(message)) };
}

function hasResult(module: string, result: string): Condition {
  const subject = `${needOf(module)}.result`;
  return test(`${subject} == '${result}'`, { opposite: `${subject} != '${result}'` });
}
