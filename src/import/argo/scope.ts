/** What is known at one place of a workflow, and how its `{{…}}` tags are resolved there. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { not, or, type Condition } from '../conditions/condition.ts';
import { STEPS_PER_CHARACTER } from '../limits.ts';
import type { Notes } from '../notes.ts';
import { at, type YamlValue } from '../yaml-access.ts';
import { readExpression } from './expressions.ts';
import type { Fields } from './fields.ts';
import type { Modules, Position } from './modules.ts';
import { fixedOf, merged, oneOf, type Text } from './text.ts';

/** The state of one import. */
export interface Workflow {
  readonly spec: InputNode;
  readonly project: string;
  readonly notes: Notes;
  readonly fields: Fields;
  readonly modules: Modules;
  readonly templates: ReadonlyMap<string, InputNode>;
  /** The parameters of the workflow, which are also the arguments of its entrypoint. */
  readonly parameters: ReadonlyMap<string, Text>;
  /** The Kubernetes secret and key behind each Skein secret. */
  readonly secrets: Map<string, string>;
  /** Expands the template that a task or a hook names. */
  readonly expand: (caller: InputNode, scope: Scope) => Result;
  /** Set when the modules' own results no longer say whether the workflow has failed. */
  hasHandledFailures: boolean;
}

export interface Scope extends Position {
  readonly workflow: Workflow;
  /** The templates that are being expanded, outermost first. */
  readonly within: readonly InputNode[];
  /** Values by the name of their tag, such as `inputs.parameters.NAME`. */
  readonly values: ReadonlyMap<string, Text>;
  readonly artifacts: ReadonlyMap<string, Artifact>;
  readonly tasks: ReadonlyMap<string, Task>;
  /** Resolves `item` for the path '', and `item.PATH`. */
  readonly item?: ((path: string) => Text | undefined) | undefined;
  /** When the task reads an output of a task that did not run, which is an error in Argo. */
  readonly lacksValue: Condition;
  /** The `parallelism` of the template that contains the task. */
  readonly limit?: { readonly key: string; readonly max: number } | undefined;
}

export interface Artifact {
  /** The expression for the module's output. */
  readonly output: string;
  /** The path of the file or directory within that output. */
  readonly path: string;
}

/** The modules of one use of a template. Each condition is false if the template did not start. */
export interface Result {
  readonly ends: readonly string[];
  readonly succeeded: Condition;
  readonly failed: Condition;
  /** Succeeded or failed. */
  readonly completed: Condition;
  /** Set if it is a single module. */
  readonly module?: string;
  /** Resolves `result` and `parameters.NAME`. */
  readonly output: (name: string) => Text | undefined;
  readonly artifact: (name: string) => Artifact | undefined;
}

/** A step or a DAG task. If none of its conditions holds, it was omitted. */
export interface Task extends Result {
  readonly skipped: Condition;
  /** Succeeded or skipped. */
  readonly passed: Condition;
  /** Whether the tasks behind it may start: it passed, or `continueOn` allows its failure. */
  readonly proceeds: Condition;
  /** Set for a loop. The functions return undefined for what cannot be translated. */
  readonly loop?: {
    readonly anySucceeded: () => Condition;
    readonly allFailed: () => Condition | undefined;
    /** Returns a loop over what the items wrote to an output. */
    readonly over: (output: string) => Items | undefined;
  };
}

/** The items of a loop that becomes a `foreach`. */
export interface Items {
  readonly foreach: YamlValue;
  readonly item: NonNullable<Scope['item']>;
  readonly isEmpty: Condition;
}

export const NO_OUTPUTS = { output: () => undefined, artifact: () => undefined } as const;

/** Argo leaves other text in braces alone, such as a Go template. */
const ARGO_TAG =
  /^(?:=|(?:cronworkflow|inputs|item|lastRetry|node|outputs|pod|retries|steps|tasks|workflow)(?:\.|$))/;

export function resolve(name: string, scope: Scope): Text | undefined {
  if (/^item(?:\.|$)/.test(name)) return scope.item?.(name.slice('item.'.length));
  if (name.startsWith('workflow.parameters.'))
    return scope.workflow.parameters.get(name.slice('workflow.parameters.'.length));
  const [, owner, key = ''] = /^(?:tasks|steps)\.([\w-]+)\.(.+)$/.exec(name) ?? [];
  if (owner === undefined) return scope.values.get(name);
  const task = scope.tasks.get(owner);
  if (task === undefined || key !== 'status')
    return key.startsWith('outputs.') ? task?.output(key.slice('outputs.'.length)) : undefined;
  return oneOf([
    [task.succeeded, 'Succeeded'],
    [task.failed, 'Failed'],
    [task.skipped, 'Skipped'],
    [not(or(task.passed, task.failed)), 'Omitted'],
  ]);
}

/** Replaces the tags in text. One that cannot be translated is reported and kept. */
export function substitute(written: string, node: InputNode, scope: Scope): Text {
  const parts = written
    .split(/(\{\{(?!\{)(?:[^{}]|\{(?!\{)|\}(?!\}))*\}\})/)
    .flatMap((part, index) => {
      const tag = part.slice(2, -2).trim();
      if (index % 2 === 0 || !ARGO_TAG.test(tag)) return charged([part]);
      const found = tag.startsWith('=')
        ? readExpression(tag.slice(1), (name) => resolve(name, scope))
        : resolve(tag, scope);
      if (found !== undefined) return charged(found);
      scope.workflow.notes.attention(
        node,
        `${quote(part)} cannot be translated`,
        'replace it with a value or an expression',
      );
      return [part];
    });
  return merged(parts);
}

/** Charges text that is copied against the work limit. */
export function charged(text: Text): Text {
  for (const part of text)
    chargePipeline(
      STEPS_PER_CHARACTER * (typeof part === 'string' ? part.length : 50 + part.expression.length),
      'substituting its parameters',
    );
  return text;
}

/** Reads a string field, and replaces its tags. */
export function textIn(parent: InputNode | undefined, key: string, scope: Scope): Text | undefined {
  const written = scope.workflow.fields.text(parent, key);
  return written === undefined ? undefined : substitute(written, at(parent, key)!, scope);
}

/** Reads a string field whose value is needed at import time. */
export function fixedIn(
  parent: InputNode | undefined,
  key: string,
  scope: Scope,
): string | undefined {
  const text = textIn(parent, key, scope);
  const fixed = text && fixedOf(text);
  if (text !== undefined && fixed === undefined)
    scope.workflow.notes.attention(
      at(parent, key)!,
      `${quote(key)} is known only at run time`,
      'write a fixed value',
    );
  return fixed;
}

export function integerIn(
  parent: InputNode | undefined,
  key: string,
  scope: Scope,
  min = 0,
): number | undefined {
  const text = fixedIn(parent, key, scope);
  if (text === undefined) return undefined;
  if (/^\d{1,9}$/.test(text) && Number(text) >= min) return Number(text);
  return scope.workflow.fields.invalid(at(parent, key)!, key, `an integer of at least ${min}`);
}
