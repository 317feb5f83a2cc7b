/** Translates the templates that become a single module. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { opaque, or, type Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import { needOf } from '../expression-text.ts';
import { entriesOf, has, markRead } from '../yaml-access.ts';
import { endedAs } from './comparisons.ts';
import { keyOf } from './files.ts';
import { hints } from './hints.ts';
import { podOf } from './pod.ts';
import { NO_OUTPUTS, type Result, type Scope } from './scope.ts';
import { durationOf, secondsIn } from './settings.ts';
import type { Text } from './text.ts';

/** A translated template that has not been added to the pipeline yet. */
export type Leaf = (foreach?: Draft) => LeafResult;

export interface LeafResult extends Result {
  readonly module: string;
  /** The names of its output parameters, each with its default. */
  readonly parameters: ReadonlyMap<string, Text | undefined>;
  readonly anySucceeded: () => Condition;
}

export function isPod(template: InputNode | undefined): template is InputNode {
  return has(template, 'container') || has(template, 'script');
}

function added(scope: Scope, body: () => Draft): LeafResult {
  const module = scope.workflow.modules.add(scope, body);
  const key = scope.mayFail ? 'outcome' : 'result';
  const [succeeded, failed] = [endedAs(module, key, 'success'), endedAs(module, key, 'failure')];
  return {
    ...NO_OUTPUTS,
    module,
    ends: [module],
    succeeded,
    failed,
    completed: scope.mayFail ? endedAs(module, 'result', 'success') : or(succeeded, failed),
    parameters: new Map(),
    anySucceeded: () => succeeded,
  };
}

/** Reports work that cannot be translated, and adds a module that has only a `todo`. */
export function placeholder(node: InputNode, what: string, instead: string, scope: Scope): Result {
  return scope.workflow.modules.covering(() => {
    scope.workflow.notes.attention(node, what, instead);
    const result = added(scope, () => new Draft());
    const outputs = `${needOf(result.module)}.outputs`;
    return {
      ...result,
      output: (name) => [{ expression: `${outputs}.${outputKey(name)}` }],
    };
  });
}

function outputKey(name: string): string {
  return name === 'result' ? name : keyOf(name.replace(/^parameters\./, ''));
}

export function podLeaf(template: InputNode, scope: Scope): Leaf {
  const { files, wanted, body } = podOf(template, scope);
  scope.workflow.notes.unread(template, hints);
  return (foreach = new Draft()) => {
    const result = added(scope, () => new Draft().append(foreach).append(body()));
    const outputs = `${needOf(result.module)}.outputs`;
    return {
      ...result,
      parameters: files.parameters,
      output(name) {
        if (name === 'result') wanted.add(name);
        else if (
          !name.startsWith('parameters.') ||
          !files.parameters.has(name.slice('parameters.'.length))
        )
          return undefined;
        return [{ expression: `${outputs}.${outputKey(name)}` }];
      },
      artifact(name) {
        const path = files.artifacts.get(name);
        return path === undefined ? undefined : { output: `${outputs}.${keyOf(name)}`, path };
      },
      anySucceeded() {
        wanted.add('succeeded');
        return opaque(`contains(${outputs}._succeeded, 'true')`);
      },
    };
  };
}

/** Translates a template that is not a `dag` or `steps`. */
export function expandLeaf(template: InputNode, scope: Scope): Result {
  const { fields, notes } = scope.workflow;
  if (isPod(template)) return podLeaf(template, scope)();
  if (has(template, 'suspend')) {
    const seconds = secondsIn(fields.map(template, 'suspend'), 'duration', scope);
    if (scope.lacksValue !== false)
      notes.attention(
        template,
        'the wait reads an output of a task that may not run',
        'check its `if`',
      );
    notes.unread(template, {
      ...hints,
      outputs: 'use `wait: { event: NAME }`, whose values are its outputs',
    });
    const wait =
      seconds === undefined ? 'approval' : { duration: durationOf(Math.max(seconds, 0.001)) };
    return added(scope, () => new Draft().set('wait', wait));
  }
  const kinds = ['containerSet', 'data', 'http', 'plugin', 'resource'];
  const kind = entriesOf(markRead(template)).find(({ key }) => kinds.includes(key))?.key;
  const what =
    kind === undefined
      ? 'the template has nothing to run'
      : `${quote(kind)} templates are not supported`;
  return placeholder(template, what, 'write the command in `run`', scope);
}
