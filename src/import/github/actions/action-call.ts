/** One use of an action: its name, its inputs and its place in the job. */
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import type { ImportContext } from '../../import-context.ts';
import { harmless, type Hints } from '../../notes.ts';
import { at, has, itemsOf, markRead, textAt, textOf } from '../../yaml-access.ts';
import type { ActionUse } from '../action-use.ts';

export const ALL_NEEDS = /\bneeds\s*(?:[.[]\s*\*|\))/i;
export const STATUS = /\b(?:always|success|failure|cancelled)\s*\(/i;

export interface ActionWorkflow extends ImportContext {
  readonly root: InputNode;
  /** The jobs by ID, with their local actions inlined. */
  readonly jobs: ReadonlyMap<string, InputNode>;
}

/** Returns the lower-case name of the action that a step uses, or '' if it uses none. */
export function actionNameOf(step: InputNode): string {
  return (textAt(step, 'uses') ?? '').split('@')[0]!.toLowerCase();
}

export function stepsOf(job: InputNode): readonly InputNode[] {
  return has(job, 'steps') ? itemsOf(at(job, 'steps')) : [];
}

/** Returns the scripts of the steps, joined into one text. */
export function scriptsOf(steps: readonly InputNode[]): string {
  return steps.flatMap((step) => (has(step, 'run') ? (textAt(step, 'run') ?? []) : [])).join('\n');
}

export class ActionCall {
  readonly use: ActionUse;
  readonly workflow: ActionWorkflow;
  readonly name: string;
  /** The tag, branch or commit after the `@`. */
  readonly ref: string;
  /** All steps of the job. */
  readonly steps: readonly InputNode[];

  constructor(use: ActionUse, workflow: ActionWorkflow) {
    this.use = use;
    this.workflow = workflow;
    this.name = actionNameOf(use.step);
    this.ref = use.uses.split('@')[1] ?? '';
    this.steps = stepsOf(use.job.job);
  }

  /** The action's major version, or undefined if it is pinned to a commit or a branch. */
  get major(): number | undefined {
    const digits = /^v(\d+)(?:\.|$)/.exec(this.ref)?.[1];
    return digits === undefined ? undefined : Number(digits);
  }

  /** Returns the input's node, or else that of `uses`. */
  nodeOf(key: string): InputNode {
    return at(this.use.step, 'with', key) ?? at(this.use.step, 'uses')!;
  }

  /** Returns an input as written. Like an action, it treats an empty one as missing. */
  text(key: string): string | undefined {
    const node = at(this.use.step, 'with', key);
    if (node === undefined) return undefined;
    const text = textOf(markRead(node))?.trim();
    if (text === undefined) this.refuse(key, 'is not text', 'correct the workflow');
    return text === '' ? undefined : text;
  }

  /** Returns every value that an input, or a part of it, can have if the workflow lists them. */
  values(key: string, text = this.text(key) ?? ''): readonly string[] | undefined {
    if (!hasExpression(text)) return [text];
    return this.use.scope.possibleTexts(this.nodeOf(key), text);
  }

  /** Returns an input, replaced with its value if the workflow allows only one. */
  resolved(key: string): string | undefined {
    const text = this.text(key);
    const [only, ...others] = new Set(this.values(key, text));
    if (only === undefined || others.length > 0 || hasExpression(only)) return text;
    return only.trim() === '' ? undefined : only.trim();
  }

  /** Returns the lines of an input, without empty lines and comments. */
  lines(key: string): string[] {
    return (this.resolved(key) ?? '')
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '' && !line.startsWith('#'));
  }

  /** Returns an input that must be one of `choices`, the first of which is the default. */
  choice<const T extends string>(key: string, choices: readonly T[]): T {
    const text = this.resolved(key)?.toLowerCase() ?? choices[0];
    const found = choices.find((choice) => choice === text);
    if (found === undefined)
      this.refuse(key, `is not one of ${choices.join(', ')}`, 'edit the module to match');
    return found ?? choices[0]!;
  }

  flag(key: string): boolean {
    return this.choice(key, ['false', 'true']) === 'true';
  }

  /** Translates a part of an input for use in a command. */
  template(key: string, text: string): string {
    if (!hasExpression(text)) return text;
    return this.use.scope.template(this.nodeOf(key), undefined, text) ?? '';
  }

  /** Reports an input that needs attention. */
  refuse(key: string, problem: string, instead: string): void {
    this.workflow.notes.attention(this.nodeOf(key), this.#about(key, problem), instead);
  }

  /** Reports an input for information. */
  mention(key: string, difference: string, instead: string): void {
    this.workflow.notes.info(this.nodeOf(key), this.#about(key, difference), instead);
  }

  /**
   * Reports the inputs that have not been read.
   * @param ignored The inputs that cannot change what runs, separated by spaces.
   */
  finish(ignored = '', hints: Hints = {}): void {
    const inputs = at(this.use.step, 'with');
    if (inputs !== undefined && inputs.kind !== 'map')
      this.workflow.notes.attention(inputs, '`with` is not a map', 'correct the workflow');
    const all: Hints = {
      '*': 'do what it does in a step',
      ...Object.fromEntries(ignored.split(' ').map((key) => [key, harmless])),
      ...hints,
    };
    this.workflow.notes.unread(inputs, all, this.name);
    markRead(inputs);
  }

  /** The key `uses` stands for the action as a whole. */
  #about(key: string, text: string): string {
    return `${key === 'uses' ? '' : `${quote(key)} of `}${quote(this.name)} ${text}`;
  }
}
