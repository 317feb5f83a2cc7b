/** Translates the arguments of a workflow into the parameters of a pipeline. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import type { Notes } from '../notes.ts';
import { at, markRead, type YamlValue } from '../yaml-access.ts';
import type { Fields } from './fields.ts';
import { keyOf } from './files.ts';
import type { Text } from './text.ts';

export interface Parameters {
  readonly values: ReadonlyMap<string, Text>;
  /** The `params` of the pipeline. Using a value as a literal restricts its entry. */
  readonly params: Readonly<Record<string, YamlValue>>;
}

export function parametersOf(spec: InputNode, fields: Fields, notes: Notes): Parameters {
  const values = new Map<string, Text>();
  const params: Record<string, Record<string, YamlValue>> = {};
  for (const [name, node] of fields.named(fields.map(spec, 'arguments'), 'parameters')) {
    const key = name === 'result' ? name : keyOf(name);
    const [given, fallback] = ['value', 'default'].map((each) => fields.text(node, each));
    const value = given ?? fallback;
    const allowed = fields.texts(node, 'enum');
    const description = fields.text(node, 'description');
    if (Object.hasOwn(params, key) || /\{\{\s*(?:=|workflow\.)|\$\{\{/.test(value ?? ''))
      notes.attention(
        node,
        `the parameter ${quote(name)} cannot be translated`,
        'check its name and default under `params`',
      );
    if (markRead(at(node, 'valueFrom')) !== undefined)
      notes.info(
        node,
        `the parameter ${quote(name)} comes from Kubernetes`,
        `pass it with -p ${key}=VALUE`,
      );
    const param: Record<string, YamlValue> = {
      ...(value === undefined ? { type: 'string' } : { default: value }),
      ...(allowed.length === 0 ? {} : { enum: [...new Set([...allowed, value ?? allowed[0]!])] }),
      ...(description === undefined ? {} : { description }),
    };
    params[key] = param;
    const fix = (): string => {
      param['enum'] = [value!];
      notes.info(
        node,
        `the parameter ${quote(name)} accepts only its default, which is written into the modules`,
        'to change it, edit the workflow and import again',
      );
      return value!;
    };
    values.set(name, [
      { expression: `params.${key}`, ...(value === undefined ? {} : { samples: [value], fix }) },
    ]);
  }
  return { values, params };
}
