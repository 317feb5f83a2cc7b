/** Reads `params`, the declarations of a pipeline's typed parameters. */
import { isAsWritten, rawNumber } from '../../../core/lib/spelled-numbers.ts';
import type { Json } from '../../../records/json.ts';
import { KEY_LENGTH_MAX, PARAMS_MAX } from '../../limits.ts';
import { isFileType, readGivenFiles } from '../../params/given-files.ts';
import {
  paramFault,
  type ParamSpec,
  type ParamSpecs,
  type ParamType,
  type ParamValue,
  largeInteger,
} from '../../params/spec.ts';
import type { InputMap, InputNode, InputScalar, Scalar } from '../../text/input.ts';
import { Fields, isReserved } from '../../text/map-reader.ts';
import { didYouMean, quote, type Problems } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';
import { checkComputedDefault, type OtherParams } from './param-default.ts';
import { checkTable, tableKeys } from '../table.ts';

const namePattern = /^[A-Za-z_][A-Za-z0-9_-]*$/;
const typeAliases: Readonly<Record<string, string>> = {
  int: 'integer',
  float: 'number',
  double: 'number',
  bool: 'boolean',
  text: 'string',
  str: 'string',
  choice: 'string',
  folder: 'files',
  folders: 'files',
  directory: 'files',
  dir: 'files',
  path: 'file',
  blob: 'file',
  csv: 'table',
  sheet: 'table',
};

export const paramTypes = [
  'string',
  'integer',
  'number',
  'boolean',
  'file',
  'files',
  'table',
] as const;

const laterParamTypes: readonly string[] = ['secret'];

const paramType = types.map({
  type: {
    type: types.choice(paramTypes),
    description:
      "The type of the value. `file` and `files` are uploaded from the submitter's machine, unless they are given as `share:NAME/PATH`, and modules receive them through `inputs`. A `table` is a file whose rows a `foreach` iterates over.",
    default: '`string`',
  },
  description: {
    type: types.text(),
    description: 'Explains the parameter to people who submit the pipeline.',
  },
  required: {
    type: types.boolean,
    description:
      'Refuses a run without this parameter. An optional parameter without a default is null.',
    default: '`true` unless there is a `default`',
  },
  default: {
    type: types.scalar,
    description:
      'The value to use if none is given. For files, it is a path or pattern relative to the pipeline file. Other types accept expressions over `git`, earlier `params` and `params.NAME.given`; if a value that they read is unknown, the parameter is required.',
  },
  min: { type: types.number(), description: 'The smallest allowed number.' },
  max: { type: types.number(), description: 'The largest allowed number.' },
  enum: { type: types.list(types.scalar, { minItems: 1 }), description: 'The allowed values.' },
  checksum: {
    type: types.boolean,
    description:
      'Identifies files on a share by their content instead of their size and modification time.',
    default: '`false`',
  },
  ...tableKeys,
});
export const paramKeys = types.keyNames(paramType);

export const paramsField = definePipelineField({
  keys: {
    params: {
      type: types.mapOf(types.matching(namePattern), paramType),
      description:
        'The parameters of a run, by name. Set them with `-p NAME=VALUE` and read them as `${{ params.NAME }}`.',
      reference: 'src/pipeline/fields/pipeline/params.md',
    },
  },
  read: (fields, problems): { readonly params: ParamSpecs } => ({
    params: checkParams(fields.map('params'), problems),
  }),
  toJson: ({ params }) => ({
    params: Object.fromEntries(
      Object.entries(params).map(([name, spec]) => [name, paramToJson(spec)]),
    ),
  }),
});

function paramToJson({ written, computed, whyRequired: _why, table, ...own }: ParamSpec): Json {
  const spec = computed === undefined ? own : { ...own, default: computed, required: false };
  const noted = written === undefined ? spec : { ...spec, default: rawNumber(written) };
  const given = Object.entries({ ...noted, ...(table && { type: 'table', ...table }) }).filter(
    ([key, value]) => value !== null && !(key === 'enum' && spec.enum.length === 0),
  );
  return Object.fromEntries(given) as Json;
}

function checkParams(map: InputMap | undefined, problems: Problems): Record<string, ParamSpec> {
  const params: Record<string, ParamSpec> = {};
  if (map === undefined) return params;
  if (map.entries.length > PARAMS_MAX)
    problems.add(map.span, `\`params\` has ${map.entries.length} parameters`, {
      allowed: `at most ${PARAMS_MAX}`,
    });
  const names = new Set(map.entries.map(({ key }) => key));
  for (const { key, keySpan, value } of map.entries.slice(0, PARAMS_MAX)) {
    const where = `parameter ${quote(key)}`;
    if (!namePattern.test(key) || key.length > KEY_LENGTH_MAX || isReserved(key)) {
      problems.add(keySpan, `${quote(key)} is not a valid parameter name`, {
        allowed: `letters, digits, _ and -, starting with a letter or _, at most ${KEY_LENGTH_MAX} characters`,
      });
      continue;
    }
    if (value.kind !== 'map') {
      const isDefault = value.kind === 'scalar' && value.value !== null;
      const type = isDefault && !isText(value) ? `type: ${typeOf(value.value)}, ` : '';
      const hint = isDefault
        ? `to set a default, write {${type}default: ${value.source.slice(0, 40)}}`
        : undefined;
      problems.add(value.span, `${where} must be a map`, { allowed: paramKeys.join(', '), hint });
      continue;
    }
    params[key] = checkParam(value, where, { names, earlier: params }, problems);
  }
  return params;
}

function checkParam(
  map: InputMap,
  where: string,
  others: OtherParams,
  problems: Problems,
): ParamSpec {
  const fields = new Fields(map, where, { known: paramKeys }, problems);
  const type = checkType(fields, problems);
  const table = checkTable(fields, problems);
  const numeric = type === 'integer' || type === 'number';
  for (const key of ['min', 'max']) {
    if (!numeric && isFileType(type) && fields.get(key) !== undefined)
      problems.add(
        fields.keySpan(key),
        `${where}: ${quote(key)} applies only to numbers, but the type is ${type}`,
      );
    else if (!numeric && fields.get(key) !== undefined)
      problems.add(
        fields.keySpan(key),
        `${where}: ${quote(key)} applies only to numbers, but the type is ${type}`,
        { hint: 'add `type: integer` or `type: number`' },
      );
  }
  const bounds = { min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER };
  const min = (numeric ? fields.number('min', bounds) : undefined) ?? null;
  const max = (numeric ? fields.number('max', bounds) : undefined) ?? null;
  if (min !== null && max !== null && min > max)
    problems.add(fields.keySpan('min'), `${where}: \`min\` ${min} is greater than \`max\` ${max}`);
  if (isFileType(type) && fields.get('enum') !== undefined)
    problems.add(fields.keySpan('enum'), `${where}: \`enum\` cannot be used with type ${type}`);
  const values = isFileType(type) ? [] : checkEnum(fields, type);
  const checksum = fields.flag('checksum') === true;
  if (checksum && !isFileType(type))
    problems.add(
      fields.keySpan('checksum'),
      `${where}: \`checksum\` applies only to files, but the type is ${type}`,
    );
  const spec: ParamSpec = {
    type,
    ...(checksum && { checksum }),
    ...(table && { table }),
    description: fields.text('description') ?? '',
    required: false,
    default: null,
    min,
    max,
    enum: values,
  };
  const computed = isFileType(type) ? undefined : checkComputedDefault(fields, others, problems);
  const fallback = computed ?? checkDefault(fields, spec);
  const required = fields.flag('required') ?? fields.get('default') === undefined;
  if (required && fallback !== null)
    problems.add(
      fields.keySpan('required'),
      `${where}: \`required\` and \`default\` cannot be used together`,
      { hint: 'remove one of them' },
    );
  if (computed !== undefined) return { ...spec, required: true, computed };
  const node = fields.get('default');
  const isNoted = type === 'number' && node?.kind === 'scalar' && !isAsWritten(node.source);
  return { ...spec, default: fallback, ...(isNoted ? { written: node.source } : {}), required };
}

function checkType(fields: Fields, problems: Problems): ParamType {
  const type = fields.text('type');
  if (type === undefined) return 'string';
  if (type === 'table') return 'file';
  if ((paramTypes as readonly string[]).includes(type)) return type as ParamType;
  const span = fields.get('type')?.span ?? fields.keySpan('type');
  if (laterParamTypes.includes(type))
    problems.add(span, `${fields.label('type')}: ${quote(type)} is not available in this version`, {
      allowed: paramTypes.join(', '),
    });
  else
    problems.add(span, `${fields.label('type')}: unknown type ${quote(type)}`, {
      allowed: paramTypes.join(', '),
      hint: didYouMean(suggest(type, paramTypes, typeAliases)),
    });
  return 'string';
}

function checkEnum(fields: Fields, type: ParamType): ParamValue[] {
  const list = fields.list('enum', 'values');
  if (list === undefined) return [];
  if (list.items.length === 0)
    fields.wrong(list, 'enum', 'is empty', { allowed: 'at least one value' });
  const values: ParamValue[] = [];
  for (const item of list.items) {
    const value = valueOf(item, fields, type);
    if (value !== null && fits(value, type)) values.push(value);
    else
      fields.wrong(item, 'enum', `contains a value that is not of type ${type}`, {
        allowed: `values of type ${type}`,
      });
  }
  return values;
}

function checkDefault(fields: Fields, spec: ParamSpec): ParamValue | null {
  const node = fields.get('default');
  if (node === undefined) return null;
  const large =
    node.kind === 'scalar'
      ? largeInteger(typeof node.value === 'string' ? node.value : node.source, spec)
      : undefined;
  const value = large ?? valueOf(node, fields, spec.type);
  if (isFileType(spec.type)) {
    if (typeof value === 'string' && readGivenFiles(value, spec.type)?.from === 'paths')
      return value;
    return (
      fields.wrong(
        node,
        'default',
        `must be ${spec.type === 'file' ? 'the path of a file' : 'a directory or a pattern'}, relative to the pipeline file`,
      ) ?? null
    );
  }
  if (value === null || (large === undefined && !fits(value, spec.type))) {
    const hint =
      isTyped(node) && !fields.keys.includes('type')
        ? `add \`type: ${typeOf(value)}\`, or quote the value`
        : undefined;
    return fields.wrong(node, 'default', `must be of type ${spec.type}`, { hint }) ?? null;
  }
  const fault = paramFault(value, spec);
  if (fault !== undefined) fields.wrong(node, 'default', fault);
  return value;
}

/**
 * Returns a parameter's `default` or `enum` value. For a string parameter, a YAML number keeps its
 * source text if `type: string` is explicit or if parsing would change its spelling, as with
 * `3.10`.
 */
function valueOf(node: InputNode, fields: Fields, type: ParamType): Scalar {
  if (node.kind !== 'scalar') return null;
  const isString = type === 'string' && typeof node.value === 'number';
  return isString && (fields.keys.includes('type') || isText(node)) ? node.source : node.value;
}

function isText({ value, source }: InputScalar): boolean {
  return typeof value === 'string' || (typeof value === 'number' && !isAsWritten(source));
}

function isTyped(node: InputNode): boolean {
  return node.kind === 'scalar' && node.value !== null;
}

function typeOf(value: Scalar): ParamType {
  if (typeof value === 'boolean') return 'boolean';
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number';
  return 'string';
}

function fits(value: ParamValue, type: ParamType): boolean {
  if (type === 'integer') return Number.isSafeInteger(value);
  if (type === 'number') return Number.isFinite(value);
  if (isFileType(type)) return false;
  return typeof value === type;
}
