/**
 * Inlines local composite actions (`uses: ./path`): the action's steps replace the step that uses
 * it, before the job is translated.
 */
import {
  asExpression,
  literal,
  withCalls,
  type Rename,
} from '../../../pipeline/expressions/renaming.ts';
import {
  ExpressionProblem,
  hasExpression,
  onlyExpression,
  parseTemplate,
} from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import type { Span } from '../../../pipeline/text/problems.ts';
import { chargePipeline } from '../../../pipeline/work-limit.ts';
import { allOf } from '../../expression-text.ts';
import type { ImportContext } from '../../import-context.ts';
import { STEPS_PER_CHARACTER, STEPS_PER_EXPANSION } from '../../limits.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  markRead,
  peek,
  readEntries,
  subtreeText,
  textAt,
  textOf,
} from '../../yaml-access.ts';
import { actionNameOf, STATUS, stepsOf } from './action-call.ts';
import {
  entryOf,
  rewritten,
  rewrittenText,
  textNode,
  withEntries,
  type Rewriting,
} from './rewrite-yaml.ts';

const DEPTH_MAX = 10;
const ACTION_KEYS = new Set([
  'name',
  'description',
  'author',
  'branding',
  'inputs',
  'outputs',
  'runs',
]);
const CALLER_KEYS = new Set(['uses', 'with', 'id', 'name', 'if', 'env', 'continue-on-error']);

class NotInlined extends Error {}

const problems = new WeakMap<Span, string>();

/** Returns why the local action that the `uses` node names was not inlined. */
export function whyNotInlined(uses: InputNode): string | undefined {
  return problems.get(uses.span);
}

/** Returns the job with its local actions inlined and the references to their results rewritten. */
export function inlineLocalActions(job: InputNode, reading: ImportContext): InputNode {
  const steps = stepsOf(job);
  if (!steps.some(isLocal)) return job;
  const inliner = new Inliner(job, reading);
  const items = inliner.expand(steps, 'action', 0);
  const inlined = withEntries(job, {
    steps: { kind: 'list', span: at(job, 'steps')!.span, items },
  });
  return rewritten(inlined, { rename: inliner.renameResults });
}

function isLocal(step: InputNode): boolean {
  return actionNameOf(step).startsWith('./');
}

class Inliner {
  readonly #reading: ImportContext;
  readonly #jobText: string;
  readonly #jobSteps: readonly InputNode[];
  /** The expressions that replace `steps.ID.outcome`, `steps.ID.outputs.NAME` and the like. */
  readonly #results = new Map<string, string>();
  readonly #inlined = new Set<string>();

  constructor(job: InputNode, reading: ImportContext) {
    this.#reading = reading;
    this.#jobText = subtreeText(job);
    this.#jobSteps = stepsOf(job);
  }

  readonly renameResults: Rename = (context, [id = '', ...rest]) => {
    if (context.toLowerCase() !== 'steps' || !this.#inlined.has(id.toLowerCase())) return undefined;
    const parts = rest[0] === 'outputs' ? 3 : 2;
    if (rest.length < parts - 1) return undefined;
    const key = [id, ...rest].slice(0, parts).join('.').toLowerCase();
    return { text: this.#results.get(key) ?? "''", parts };
  };

  expand(steps: readonly InputNode[], prefix: string, depth: number): InputNode[] {
    return steps.flatMap((step, index) => {
      const size = subtreeText(step).length;
      chargePipeline(STEPS_PER_EXPANSION + STEPS_PER_CHARACTER * size, 'expanding its actions');
      if (!isLocal(step)) return [step];
      try {
        return this.#inline(step, textAt(step, 'id') ?? `${prefix}-${index + 1}`, depth);
      } catch (error) {
        if (!(error instanceof NotInlined || error instanceof ExpressionProblem)) throw error;
        const problem = error instanceof NotInlined ? error.message : 'has an invalid expression';
        problems.set(at(step, 'uses')!.span, problem);
        return [step];
      }
    });
  }

  #read(path: string, depth: number): InputNode {
    if (depth >= DEPTH_MAX) throw new NotInlined('is nested too deeply');
    const read = (name: string): InputNode | string =>
      this.#reading.sources.readIncluded(path === '' ? name : `${path}/${name}`);
    const first = read('action.yml');
    const action = first === 'was not found' ? read('action.yaml') : first;
    if (typeof action === 'string') throw new NotInlined(action);
    if (
      textAt(action, 'runs', 'using') !== 'composite' ||
      at(action, 'runs', 'steps')?.kind !== 'list'
    )
      throw new NotInlined('is not a composite action');
    const unknown =
      entriesOf(action).find(({ key }) => !ACTION_KEYS.has(key)) ??
      entriesOf(at(action, 'runs')).find(({ key }) => key !== 'using' && key !== 'steps');
    if (unknown !== undefined) throw new NotInlined(`has the unknown key ${unknown.key}`);
    return action;
  }

  #inline(caller: InputNode, id: string, depth: number): InputNode[] {
    const path = textAt(caller, 'uses')!.replace(/^\.\/|\/$/g, '');
    const action = this.#read(path, depth);
    checkCaller(caller, action);
    const scope = scopeOf(caller, action, id, path);
    const own = itemsOf(at(action, 'runs', 'steps')).map((step) =>
      placed(rewritten(step, scope), caller, id, path),
    );
    const steps = this.expand(own, id, depth + 1);
    const outputs = readEntries(at(action, 'outputs')).map(({ key, value }) => {
      const text = rewrittenText(textAt(value, 'value') ?? '', scope);
      return [key, asText(rewrittenText(text, { rename: this.renameResults }))] as const;
    });
    // An output is evaluated where it is read, so no step of the job may change what it reads.
    const changed = changedBy(this.#jobSteps, outputs.map(([, text]) => text).join('\n'));
    if (changed !== undefined)
      throw new NotInlined(`has an output that reads ${changed}, which the job changes`);
    const condition = conditionOf(caller);
    // Without a first step that records the caller's condition, each step evaluates it again.
    const needsGate =
      has(caller, 'continue-on-error') ||
      (depth > 0 && textAt(caller, 'id') !== undefined) ||
      [caller, ...steps].some((step) => STATUS.test(conditionOf(step) ?? '')) ||
      /\benv\b|hashFiles/i.test(condition ?? '') ||
      (condition !== undefined && outputs.some(([, text]) => !/^steps\.[\w.-]+$/.test(text))) ||
      ['outcome', 'conclusion'].some((name) => this.#jobText.includes(`${id}.${name}`));
    const gated = needsGate ? withGate(caller, id, steps) : undefined;
    const remember = (key: string, text: string): void =>
      void this.#results.set(`${id}.${key}`.toLowerCase(), text);
    this.#inlined.add(id.toLowerCase());
    for (const [key, text] of outputs)
      remember(`outputs.${key}`, gated ? `(${gated.started} && ${text} || '')` : text);
    if (gated !== undefined) {
      remember('outcome', gated.outcome);
      remember('conclusion', gated.conclusion);
      return gated.steps;
    }
    if (condition === undefined) return steps;
    return steps.map((step) =>
      withEntries(step, { if: allOf([condition, conditionOf(step) ?? []].flat()) }),
    );
  }
}

/** Refuses a calling step that the action's steps cannot stand in for. */
function checkCaller(caller: InputNode, action: InputNode): void {
  const other = entriesOf(caller).find(({ key }) => !CALLER_KEYS.has(key));
  if (other !== undefined) throw new NotInlined(`cannot be inlined with ${other.key}`);
  for (const key of CALLER_KEYS) {
    const kind = key === 'with' || key === 'env' ? 'map' : 'scalar';
    if ((at(caller, key)?.kind ?? kind) !== kind) throw new NotInlined(`has an invalid ${key}`);
  }
  // The caller's values are inserted as expressions, so they must mean the same in every step.
  const steps = itemsOf(at(action, 'runs', 'steps'));
  const [inputs, env] = ['with', 'env'].map((key) =>
    subtreeText(at(caller, key) ?? textNode('', caller)),
  );
  const changed = changedBy(steps, inputs!) ?? changedBy(steps, env!, false);
  if (changed !== undefined) throw new NotInlined(`changes ${changed}, which its inputs read`);
}

/**
 * Returns a variable that the expressions in `text` read and that may have another value in one of
 * the steps, or `job.status` if that may.
 * @param seesStepEnv Whether the expressions are evaluated with the `env` of the step.
 */
function changedBy(
  steps: readonly InputNode[],
  text: string,
  seesStepEnv = true,
): string | undefined {
  const runsAfterFailure = (step: InputNode): boolean =>
    STATUS.test(textOf(peek(step, 'if')) ?? '');
  if (/\bjob(?:\.|\[')status/i.test(text) && steps.slice(1).some(runsAfterFailure))
    return 'job.status';
  const read = new Set(Array.from(text.matchAll(/\benv(?:\.|\[')(\w+)/g), ([, name]) => name!));
  if (read.size === 0) return undefined;
  return steps
    .flatMap((step) => {
      const script = subtreeText(step);
      chargePipeline(STEPS_PER_CHARACTER * script.length, 'expanding its actions');
      const exported = script.includes('GITHUB_ENV') ? script.match(/\b\w+(?==|<<)/g) : null;
      const own = seesStepEnv ? entriesOf(peek(step, 'env')) : [];
      return [...(exported ?? []), ...own.map(({ key }) => key)];
    })
    .find((name) => read.has(name));
}

/** Returns how the expressions of the action read in the job. */
function scopeOf(caller: InputNode, action: InputNode, id: string, path: string): Rewriting {
  const inputs = new Map<string, string>();
  const defaults = readEntries(at(action, 'inputs')).map((entry) => ({
    ...entry,
    value: at(entry.value, 'default'),
  }));
  for (const { key, value } of [...defaults, ...readEntries(markRead(at(caller, 'with')))]) {
    if ((value?.kind ?? 'scalar') !== 'scalar') throw new NotInlined(`has an invalid input ${key}`);
    inputs.set(key.toLowerCase(), textOf(value) ?? '');
  }
  const templateOf = (context: string, name: string): string | undefined => {
    if (context === 'inputs') return inputs.get(name) ?? '';
    return context === 'github' && name === 'action_path' ? actionPath(path) : undefined;
  };
  return {
    paste(expression) {
      const [, context = '', name = ''] = /^(\w+)\.([\w-]+)$/.exec(expression.toLowerCase()) ?? [];
      return templateOf(context, name);
    },
    rename(written, [name]) {
      const context = written.toLowerCase();
      if (name === undefined && (context === 'inputs' || context === 'steps'))
        throw new NotInlined(`reads \`${context}\` as a whole`);
      if (context === 'steps') return { text: `steps.${id}_${name}`, parts: 1 };
      const template = templateOf(context, name?.toLowerCase() ?? '');
      return template === undefined ? undefined : { text: asText(template), parts: 1 };
    },
  };
}

function actionPath(path: string): string {
  return `\${{ github.workspace }}/${path}`;
}

/** Converts a template into an operand whose value is text, as inputs and outputs always are. */
function asText(template: string): string {
  if (!hasExpression(template)) return literal(template);
  const [only, ...more] = parseTemplate(template);
  if (more.length > 0) return asExpression(template);
  const text = only!.text.trim();
  return /^steps\.[\w.-]+$/.test(text) ? text : `format('{0}', ${text})`;
}

/** Gives a step of the action its ID and environment in the job, and shields it from `defaults`. */
function placed(step: InputNode, caller: InputNode, id: string, path: string): InputNode {
  const outer = readEntries(at(caller, 'env'));
  const inner = at(step, 'env');
  if (step.kind !== 'map' || (inner?.kind ?? 'map') !== 'map')
    throw new NotInlined('has an invalid step');
  if (has(step, 'run') && !has(step, 'shell')) throw new NotInlined('has a step without `shell`');
  // The variables of one step cannot read each other, so those of the caller are inserted.
  const rename: Rename = (context, [name]) => {
    const found = context === 'env' ? outer.find(({ key }) => key === name) : undefined;
    return found && { text: asText(textOf(found.value) ?? ''), parts: 1 };
  };
  const entries = [...outer, ...entriesOf(inner && rewritten(inner, { rename }))];
  if (subtreeText(step).includes('GITHUB_ACTION_PATH'))
    entries.push(entryOf('GITHUB_ACTION_PATH', textNode(actionPath(path), step)));
  const unique = [...new Map(entries.map((entry) => [entry.key, entry])).values()];
  return withEntries(step, {
    ...(has(step, 'id') && { id: `${id}_${textAt(step, 'id')}` }),
    ...(unique.length > 0 && { env: { kind: 'map', span: step.span, entries: unique } }),
    ...(has(step, 'run') && !has(step, 'working-directory') && { 'working-directory': '.' }),
  });
}

/**
 * Puts a step with the caller's condition first. Within an action, `success()` and `failure()` are
 * about its own steps, so they become tests of those steps.
 */
function withGate(
  caller: InputNode,
  id: string,
  steps: readonly InputNode[],
): { steps: InputNode[]; started: string; outcome: string; conclusion: string } {
  const tolerance = at(caller, 'continue-on-error');
  const condition = conditionOf(caller);
  const started = `steps.${id}_start.outcome == 'success'`;
  const alive = /\b(?<!!\s*)(?:always|cancelled)\(/i.test(condition ?? '')
    ? 'always()'
    : '!cancelled()';
  const failures: string[] = [];
  const failed = (): string => (failures.length === 0 ? 'false' : `(${failures.join(' || ')})`);
  const inner = steps.map((step, index) => {
    chargePipeline(STEPS_PER_CHARACTER * failed().length, 'expanding its actions');
    const succeeded = failures.length === 0 ? alive : `${alive} && !${failed()}`;
    const own = conditionOf(step);
    const calls: Record<string, string> = { success: `(${succeeded})`, failure: failed() };
    const tests = STATUS.test(own ?? '')
      ? ['always()', started, withCalls(own!, (name) => calls[name] ?? `${name}()`)]
      : [succeeded, started, own ?? []].flat();
    const stepId = textAt(step, 'id') ?? `${id}_${index + 1}`;
    const allowed = textAt(step, 'continue-on-error')?.toLowerCase() ?? 'false';
    const isPlain = /^(?:true|false)$/.test(allowed) && !subtreeText(step).includes('.conclusion');
    if (tolerance !== undefined && !isPlain)
      throw new NotInlined('has results that depend on two `continue-on-error`');
    if (allowed !== 'true')
      failures.push(
        `steps.${stepId}.${allowed === 'false' ? 'outcome' : 'conclusion'} == 'failure'`,
      );
    return withEntries(step, {
      id: stepId,
      if: allOf(tests),
      ...(tolerance !== undefined && allowed !== 'true' && { 'continue-on-error': tolerance }),
    });
  });
  const gate = withEntries(
    {
      kind: 'map',
      span: caller.span,
      entries: entriesOf(caller).filter(({ key }) => key === 'if' || key === 'env'),
    },
    {
      name: textAt(caller, 'name') ?? textAt(caller, 'uses')!,
      id: `${id}_start`,
      shell: 'sh',
      'working-directory': '.',
      run: 'true',
    },
  );
  const resultOf = (test: string): string => `(${test} && 'failure' || steps.${id}_start.outcome)`;
  const isAllowed = tolerance && `${asText(textOf(tolerance)!)} != 'true'`;
  return {
    steps: [gate, ...inner],
    started,
    outcome: resultOf(failed()),
    conclusion: resultOf([failed(), isAllowed ?? []].flat().join(' && ')),
  };
}

/** Returns a step's `if` without `${{ }}`. */
function conditionOf(step: InputNode): string | undefined {
  if (!has(step, 'if')) return undefined;
  const text = textAt(step, 'if')?.trim();
  if (text === undefined) throw new NotInlined('has an invalid condition');
  const expression = hasExpression(text) ? onlyExpression(text) : text;
  if (expression === undefined) throw new NotInlined('has text around a condition');
  return expression;
}
