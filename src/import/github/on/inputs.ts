/** Translates the inputs of `workflow_dispatch` or `workflow_call` into typed parameters. */
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { isReserved } from '../../../pipeline/text/map-reader.ts';
import { oneLine, type Notes } from '../../notes.ts';
import { at, readEntries, textOf, type YamlMap, type YamlValue } from '../../yaml-access.ts';
import type { Scope } from '../expressions/expression-scope.ts';
import { flagAt, mapAt, refuse, scalarAt, scalarsAt } from '../typed-values.ts';

/** The value of an input that has no default and is not given, by type. */
const emptyValues: Readonly<Record<string, YamlValue>> = {
  string: '',
  choice: '',
  environment: '',
  boolean: false,
  number: 0,
};

/** @param mayRequire False if a plain run stands for another event, which has no inputs. */
export function readInputs(
  event: InputNode | undefined,
  mayRequire: boolean,
  scope: Scope,
): Record<string, YamlMap> {
  const { notes } = scope;
  const inputs = mapAt(event, 'inputs', notes);
  return Object.fromEntries(
    readEntries(inputs).flatMap(({ key, value }) => {
      if (!/^[A-Za-z_][\w-]{0,99}$/.test(key) || isReserved(key))
        return refuse(value, key, 'named with letters, digits, - and _', notes) ?? [];
      return [[key, readInput(mapAt(inputs, key, notes), mayRequire, scope)]];
    }),
  );
}

function readInput(input: InputNode | undefined, mayRequire: boolean, scope: Scope): YamlMap {
  const { notes } = scope;
  const written = textOf(scalarAt(input, 'type', notes)) ?? 'string';
  if (!Object.hasOwn(emptyValues, written))
    refuse(at(input, 'type')!, 'type', `one of ${Object.keys(emptyValues).join(', ')}`, notes);
  const type = written === 'boolean' || written === 'number' ? written : 'string';
  const options = written === 'choice' ? readOptions(input!, notes) : [];
  const isRequired = flagAt(input, 'required', notes) === true;
  const given = readDefault(input, type, options, scope);
  const isAsked = isRequired && mayRequire && given === undefined;
  const description = textOf(scalarAt(input, 'description', notes));
  // GitHub's form preselects the first option.
  const empty = (mayRequire ? options[0] : undefined) ?? emptyValues[type]!;
  const isNull = given === undefined && (!mayRequire || empty === '' || empty === 0);
  return {
    type,
    ...(options.length > 0 && { enum: options }),
    ...(!isAsked && (isNull ? { required: false } : { default: given ?? empty })),
    ...(description !== undefined && { description: oneLine(description) }),
  };
}

function readOptions(input: InputNode, notes: Notes): string[] {
  const options = scalarsAt(input, 'options', notes).map((option) => textOf(option)!);
  if (options.length === 0) refuse(at(input, 'type')!, 'type', 'given with `options`', notes);
  return [...new Set(options)];
}

function readDefault(
  input: InputNode | undefined,
  type: 'string' | 'boolean' | 'number',
  options: readonly string[],
  scope: Scope,
): YamlValue | undefined {
  const { notes } = scope;
  const node = scalarAt(input, 'default', notes);
  const text = textOf(node);
  if (node === undefined || text === undefined) return undefined;
  if (hasExpression(text)) return scope.template(node, { contexts: ['git'] });
  if (text === '' && (type !== 'string' || options.length > 0) && !options.includes(''))
    return undefined;
  if (type === 'boolean')
    return /^(?:true|false)$/i.test(text)
      ? text.toLowerCase() === 'true'
      : refuse(node, 'default', 'true or false', notes);
  if (type === 'number')
    return /^-?\d+(?:\.\d+)?$/.test(text)
      ? Number(text)
      : refuse(node, 'default', 'a number', notes);
  if (options.length === 0 || options.includes(text)) return text;
  return refuse(node, 'default', 'one of the options', notes);
}
