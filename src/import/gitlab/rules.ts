/** Reads `rules`, `only`, `except` and `when` into one list of rules, of which the first match counts. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { and, firstOf, not, or, type Condition } from '../conditions/condition.ts';
import { harmless, info, type Hints } from '../notes.ts';
import { at, has, itemsOf, without } from '../yaml-access.ts';
import { conditionOf } from './expression.ts';
import type { FileTests } from './file-tests.ts';
import { definitionsOf, type Definitions, type Variables } from './variables.ts';

const WHEN = ['on_success', 'on_failure', 'always', 'manual', 'delayed', 'never'] as const;

export interface Rule {
  readonly applies: Condition;
  readonly when: (typeof WHEN)[number];
  /** The delay of a rule with `when: delayed`. */
  readonly startIn: string | undefined;
  /** Whether the job may fail, or the exit codes with which it may. */
  readonly allowFailure: boolean | readonly number[];
  readonly variables: Definitions;
  readonly needs: InputNode | undefined;
}

export interface RuleContext {
  readonly variables: Variables;
  readonly files: FileTests;
}

export const CANCEL_HINT = info(
  'a newer run does not cancel this one; to change that, set `concurrency` with `cancel-in-progress`',
);
const hints: Hints = {
  interruptible: CANCEL_HINT,
  auto_cancel: CANCEL_HINT,
  description: harmless,
};

/** The keywords of `only` and `except` that stand for what started the pipeline. */
const SOURCES = new Map([
  ['api', 'api'],
  ['chat', 'chat'],
  ['external', 'external'],
  ['external_pull_requests', 'external_pull_request_event'],
  ['pipelines', 'pipeline'],
  ['pushes', 'push'],
  ['schedules', 'schedule'],
  ['triggers', 'trigger'],
  ['web', 'web'],
]);

/** Returns when the first matching rule puts the job into the pipeline and satisfies `result`. */
export function whenRule(rules: readonly Rule[], result?: (rule: Rule) => Condition): Condition {
  const holds = (rule: Rule): Condition => rule.when !== 'never' && (result?.(rule) ?? true);
  return firstOf(rules.map((rule) => [rule.applies, holds(rule)]));
}

/**
 * Reads the rules of a job.
 * @param usualOnly When a job without `rules` and `only` is in the pipeline.
 */
export function jobRules(job: InputNode, context: RuleContext, usualOnly: Condition): Rule[] {
  const { read } = context.variables;
  const when = read.oneOf(at(job, 'when'), has(job, 'rules') ? WHEN : WHEN.slice(0, -1));
  const allowed = at(job, 'allow_failure');
  const codes = at(allowed, 'exit_codes');
  const own: Rule = {
    applies: true,
    when: when ?? 'on_success',
    startIn: when === 'delayed' && !has(job, 'rules') ? delayOf(job, context) : undefined,
    allowFailure:
      codes === undefined
        ? (read.flag(allowed) ?? when === 'manual')
        : itemsOf(codes).flatMap((code) => read.integer(code, 0, 255) ?? []),
    variables: new Map(),
    needs: at(job, 'needs'),
  };
  const [only, except] = [at(job, 'only'), at(job, 'except')];
  if (has(job, 'rules')) {
    for (const other of [only, except])
      if (other !== undefined) read.invalid(other, 'either `rules`, or `only` and `except`');
    return readRules(at(job, 'rules')!, context, (rule, applies) => {
      const ruleWhen = read.oneOf(at(rule, 'when'), WHEN) ?? own.when;
      return {
        applies,
        when: ruleWhen,
        startIn: ruleWhen === 'delayed' ? delayOf(rule, context) : undefined,
        allowFailure: read.flag(at(rule, 'allow_failure')) ?? own.allowFailure,
        variables: definitionsOf(at(rule, 'variables'), read),
        needs: at(rule, 'needs') ?? own.needs,
      };
    });
  }
  const isChosen = only === undefined ? usualOnly : and(...policyOf(only, context));
  const isExcepted = except === undefined ? false : or(...policyOf(except, context));
  return [{ ...own, applies: and(isChosen, not(isExcepted)) }];
}

export function workflowRules(node: InputNode, context: RuleContext): Rule[] {
  const { read } = context.variables;
  return readRules(node, context, (rule, applies) => ({
    applies,
    when: read.oneOf(at(rule, 'when'), ['always', 'never']) ?? 'always',
    startIn: undefined,
    allowFailure: false,
    variables: definitionsOf(at(rule, 'variables'), read),
    needs: undefined,
  }));
}

function readRules(
  node: InputNode,
  { variables, files }: RuleContext,
  ruleOf: (rule: InputNode, applies: Condition) => Rule,
): Rule[] {
  const { read } = variables;
  return (read.flatList(node) ?? []).flatMap((item) => {
    if (read.map(item) === undefined) return [];
    const [written, changes, exists] = ['if', 'changes', 'exists'].map((key) => at(item, key));
    const text = read.text(written);
    const applies = and(
      text === undefined || conditionOf(text, written!, variables),
      changes === undefined || files.changes(changes, variables),
      exists === undefined || files.exists(exists, variables),
    );
    const rule = ruleOf(item, applies);
    // The keys of `needs` are read with the order of the jobs.
    read.notes.unread(rule.needs === undefined ? item : without(item, 'needs'), hints, 'rules');
    return [rule];
  });
}

function delayOf(node: InputNode, { variables: { read } }: RuleContext): string | undefined {
  return has(node, 'start_in')
    ? read.duration(at(node, 'start_in'))
    : read.invalid(node, '`start_in` beside `when: delayed`');
}

/** Returns a condition for each key of `only` or `except`. */
function policyOf(node: InputNode, { variables, files }: RuleContext): Condition[] {
  const { read } = variables;
  const some = (list: InputNode, each: (text: string, item: InputNode) => Condition): Condition =>
    or(...(read.list(list) ?? []).map((item) => each(read.text(item) ?? '', item)));
  const refs = node.kind === 'map' ? at(node, 'refs') : node;
  const [tests, changes] = [at(node, 'variables'), at(node, 'changes')];
  const conditions = [
    refs && some(refs, (text, item) => refCondition(text, item, variables)),
    tests && some(tests, (text, item) => conditionOf(text, item, variables)),
    changes && files.changes(changes, variables),
  ];
  read.notes.unread(node, {}, 'only');
  return conditions.filter((each) => each !== undefined);
}

function refCondition(text: string, node: InputNode, variables: Variables): Condition {
  const holds = (expression: string): Condition => conditionOf(expression, node, variables);
  const [ref = '', project] = text.split(/@(.*)/s);
  if (/["\n]/.test(text))
    variables.read.notes.attention(node, `${quote(text)} is not a valid ref`, 'correct it');
  const inProject = project === undefined || holds(`$CI_PROJECT_PATH == "${project}"`);
  const source = SOURCES.get(ref);
  if (source !== undefined) return and(holds(`$CI_PIPELINE_SOURCE == "${source}"`), inProject);
  if (ref === 'tags') return and(holds('$CI_COMMIT_TAG'), inProject);
  // The source of a child pipeline does not say what its parent is for.
  const isRequest = isMergeRequest(node, variables) || holds('$CI_MERGE_REQUEST_IID');
  if (ref === 'merge_requests') return and(isRequest, inProject);
  const isRef = not(isRequest);
  if (ref === 'branches') return and(holds('$CI_COMMIT_BRANCH'), isRef, inProject);
  // Unlike in a variable expression, the slashes inside this pattern need not be escaped.
  const pattern = /^\/.+\/[ismU]*$/.test(ref);
  return and(holds(`$CI_COMMIT_REF_NAME ${pattern ? '=~' : '=='} "${ref}"`), isRef, inProject);
}

/** Whether the pipeline is for a merge request. False unless a condition asks for its source. */
export function isMergeRequest(node: InputNode, variables: Variables): Condition {
  return (
    variables.parameters.declared.has('CI_PIPELINE_SOURCE') &&
    conditionOf('$CI_PIPELINE_SOURCE == "merge_request_event"', node, variables)
  );
}
