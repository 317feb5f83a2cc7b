/** Passes parameters and artifacts into templates, and out of `dag` and `steps` templates. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { or } from '../conditions/condition.ts';
import { at, has } from '../yaml-access.ts';
import { readExpression } from './expressions.ts';
import { fixedIn, resolve, textIn, type Artifact, type Result, type Scope } from './scope.ts';
import { absenceOf, withFallback, type Text } from './text.ts';

function artifactOf(node: InputNode, scope: Scope): Artifact | undefined {
  const { fields, notes } = scope.workflow;
  const from = fields.text(node, 'from');
  if (from === undefined) return undefined;
  const [, task, name = ''] =
    /^\{\{\s*(?:(?:tasks|steps)\.([\w-]+)\.outputs|inputs)\.artifacts\.([\w-]+)\s*\}\}$/.exec(
      from,
    ) ?? [];
  const found =
    task === undefined ? scope.artifacts.get(name) : scope.tasks.get(task)?.artifact(name);
  const subPath = fixedIn(node, 'subPath', scope);
  if (found === undefined)
    notes.attention(
      node,
      `the artifact ${quote(from)} cannot be translated`,
      'list it under `inputs`',
    );
  return found && subPath !== undefined ? { ...found, path: `${found.path}/${subPath}` } : found;
}

function artifactsOf(parent: InputNode | undefined, scope: Scope): Map<string, Artifact> {
  const nodes = [...scope.workflow.fields.named(parent, 'artifacts')];
  const found = nodes.map(([name, node]) => [name, artifactOf(node, scope)] as const);
  return new Map(found.filter((entry): entry is [string, Artifact] => entry[1] !== undefined));
}

/** Reads the value of an argument, or of an output parameter of a `dag` or `steps` template. */
function valueOf(node: InputNode, scope: Scope): Text | undefined {
  const { fields, notes } = scope.workflow;
  if (has(node, 'value')) return textIn(node, 'value', scope);
  const from = fields.map(node, 'valueFrom');
  const expression = fields.text(from, 'expression');
  const value =
    expression === undefined
      ? textIn(from, 'parameter', scope)
      : readExpression(expression, (name) => resolve(name, scope));
  if (expression !== undefined && value === undefined)
    notes.attention(
      at(from, 'expression')!,
      `${quote(expression)} cannot be translated`,
      'replace it with a value or an expression',
    );
  const fallback = textIn(from, 'default', scope);
  return value && fallback ? withFallback(value, fallback) : value;
}

/**
 * Returns the scope inside a template.
 * @param caller The task or hook with the `arguments`, or undefined for those of the workflow.
 */
export function enter(template: InputNode, caller: InputNode | undefined, scope: Scope): Scope {
  const { fields, notes, parameters } = scope.workflow;
  fields.text(template, 'name');
  fields.map(template, 'metadata');
  const given = fields.map(caller, 'arguments');
  const nodes = fields.named(given, 'parameters');
  const passed = new Map([...nodes].map(([name, node]) => [name, valueOf(node, scope)]));
  const values = new Map([...scope.values].filter(([name]) => name.startsWith('workflow.')));
  const inner = { ...scope, values, tasks: new Map(), item: undefined };
  const inputs = fields.named(fields.map(template, 'inputs'), 'parameters');
  let { lacksValue } = scope;
  for (const [name, node] of inputs) {
    const [preset, fallback] = ['value', 'default'].map((key) => textIn(node, key, inner));
    const argument = (caller === undefined ? parameters : passed).get(name);
    const value =
      argument?.length === 1 && fallback
        ? withFallback(argument, fallback)
        : (argument ?? preset ?? fallback);
    if (value === undefined)
      notes.attention(
        caller ?? node,
        `the input ${quote(name)} has no value`,
        'write its value into the module',
      );
    values.set(`inputs.parameters.${name}`, value ?? [`{{inputs.parameters.${name}}}`]);
    lacksValue = or(lacksValue, absenceOf(value ?? []));
  }
  for (const [name, node] of nodes)
    if (!inputs.has(name))
      notes.info(node, `the argument ${quote(name)} is not used`, 'the template has no such input');
  return {
    ...inner,
    lacksValue,
    artifacts: artifactsOf(given, scope),
    within: [...scope.within, template],
  };
}

/** Resolves the outputs that a `dag` or `steps` template takes from the tasks in `scope`. */
export function outputsOf(template: InputNode, scope: Scope): Pick<Result, 'output' | 'artifact'> {
  const { fields } = scope.workflow;
  const outputs = fields.map(template, 'outputs');
  const nodes = [...fields.named(outputs, 'parameters')];
  const values = new Map(nodes.map(([name, node]) => [`parameters.${name}`, valueOf(node, scope)]));
  const artifacts = artifactsOf(outputs, scope);
  return { output: (name) => values.get(name), artifact: (name) => artifacts.get(name) };
}
