/** Translates a job that calls a reusable workflow. */
import { hasExpression, onlyExpression } from '../../../pipeline/expressions/syntax.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { Draft } from '../../draft.ts';
import type { ImportContext, PassedSecrets } from '../../import-context.ts';
import {
  at,
  readEntries,
  textOf,
  yamlValueOf,
  type YamlMap,
  type YamlValue,
} from '../../yaml-access.ts';
import type { JobScope } from '../workflow-scope.ts';
import { mapAt, refuse, shown } from '../typed-values.ts';

/** What a job or a called workflow needs from the pipeline around it. */
export interface Requests {
  readonly hasSource: boolean;
  /** The depth of the `.git` among the source files, where 0 is the whole history. */
  readonly gitDepth: number | undefined;
  readonly gitBase: boolean;
  /** The parameters for `github.*` and `vars.*`, which a caller passes on. */
  readonly params: Readonly<Record<string, YamlMap>>;
}

interface CalledWorkflow extends Requests {
  readonly inputs: Readonly<Record<string, YamlMap>>;
}

export interface WorkflowCall extends Requests {
  /** The keys `uses` and `with`. */
  readonly keys: Draft;
}

/** What its caller must know about each pipeline that was imported for a call. */
export const calledWorkflows = new WeakMap<Draft, CalledWorkflow>();

/** Returns undefined, with a note, if the workflow is not at hand. */
export function readWorkflowCall(
  scope: JobScope,
  context: ImportContext,
): WorkflowCall | undefined {
  const { job, notes } = scope;
  const node = at(job, 'uses')!;
  const file = /^\.\/(\.github\/workflows\/[\w.-]+\.ya?ml)$/.exec(shown(node))?.[1];
  const secrets = readSecrets(scope, context.passedSecrets ?? 'inherit');
  const called = file === undefined ? undefined : context.importReusable(file, secrets);
  const workflow = called?.draft && calledWorkflows.get(called.draft);
  if (called === undefined || workflow === undefined) {
    const given = ['with', 'secrets'].flatMap((key) => at(job, key) ?? []).map(shown);
    const why = called
      ? 'cannot be called here'
      : file
        ? 'was not found'
        : 'is not in this repository';
    notes.attention(
      node,
      `the workflow ${[shown(node), ...given].join(' ')} ${why}`,
      'import it separately, and name the result in `uses`',
    );
    return undefined;
  }
  const { inputs, params, hasSource, gitDepth, gitBase } = workflow;
  // The defaults of these two depend on the caller's events, so the caller declares them itself.
  for (const name of ['ref', 'event_name'])
    if (Object.hasOwn(params, `github_${name}`)) scope.github(name, node);
  return {
    keys: new Draft().set('uses', `./${called.name}`).set('with', {
      ...Object.fromEntries(Object.keys(params).map((name) => [name, `\${{ params.${name} }}`])),
      ...readInputs(Object.entries(inputs), scope),
    }),
    hasSource,
    gitDepth,
    gitBase,
    params,
  };
}

function readInputs(declared: readonly [string, YamlMap][], scope: JobScope): YamlMap {
  const { job, notes } = scope;
  const inputs = new Map(declared.map((input) => [input[0].toLowerCase(), input]));
  const values: Record<string, YamlValue> = {};
  for (const { key, value } of readEntries(mapAt(job, 'with', notes))) {
    const [name, { type = 'string' } = {}] = inputs.get(key.toLowerCase()) ?? [];
    if (name === undefined) {
      refuse(value, key, 'an input of the called workflow', notes);
      continue;
    }
    const given =
      type === 'boolean' || type === 'number'
        ? scope.setting(value, type)
        : value.kind === 'scalar' && value.value === null
          ? ''
          : scope.template(value);
    if (given !== undefined) values[name] = given;
  }
  for (const [name, { type, required, default: usual }] of declared) {
    if (required === false || usual !== undefined || Object.hasOwn(values, name)) continue;
    notes.attention(job, `the input ${quote(name)} has no value`, 'set it under `with`');
    values[name] = type === 'boolean' ? false : type === 'number' ? 0 : '';
  }
  return values;
}

function readSecrets({ job, notes }: JobScope, inherited: PassedSecrets): PassedSecrets {
  if (textOf(at(job, 'secrets')) === 'inherit') return inherited;
  return Object.fromEntries(
    readEntries(mapAt(job, 'secrets', notes)).flatMap(({ key, value }) => {
      const expression = onlyExpression(yamlValueOf(value))?.trim() ?? '';
      if (/^(?:(?:secrets|vars)\.\w+|github\.token)$/i.test(expression))
        return [[key.toUpperCase(), expression]];
      notes.attention(
        value,
        `the secret ${quote(key)} is ${hasExpression(shown(value)) ? 'computed' : 'not taken from a secret'}: ${shown(value)}`,
        'write its value into the called pipeline, which reads a secret of that name',
      );
      return [[key.toUpperCase(), `secrets.${key}`]];
    }),
  );
}
