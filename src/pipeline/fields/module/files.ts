/**
 * Reads a module's `outputs`, which are file patterns, and its `inputs`, which are artifacts of
 * dependencies or file parameters.
 */
import { FILES_PER_MODULE_MAX, PATTERN_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { OutputSpec } from '../../../core/cell/spec/types.ts';
import type { Json } from '../../../records/json.ts';
import { literal, namesOf, renamedTemplate } from '../../expressions/renaming.ts';
import {
  hasExpression,
  parseExpression,
  parseTemplate,
  referencesOf,
  unlessInvalid,
} from '../../expressions/syntax.ts';
import { KEY_LENGTH_MAX } from '../../limits.ts';
import { isFileType } from '../../params/given-files.ts';
import { withWrittenNumbers } from '../../params/number-params.ts';
import type { Params, ParamSpec } from '../../params/spec.ts';
import type { InputEntry } from '../../text/input.ts';
import { describe, Fields, isReserved } from '../../text/map-reader.ts';
import { didYouMean, quote, type Problems, type Span } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { checkTemplate, isLocalPath, type CheckContext } from '../references.ts';
import * as types from '../value-types.ts';
import { actionField, kindOfAction } from './action/action.ts';
import { defineField } from './field.ts';
import { checkOutputTable, tableKeys } from '../table.ts';
import {
  checkShareLiteral,
  literalToJson,
  readShareLiteral,
  renamedLiteral,
  shareLiteralType,
  type ShareLiteral,
} from '../share-literal.ts';
import type { TableSpec } from '../../params/table-spec.ts';
import { FILE_PAIRS_HINT } from '../unsupported-keys.ts';

/**
 * An artifact of a dependency, or a file parameter. The environment variable `variable` holds the
 * path at which the module finds the files.
 */
export type PipelineInput =
  | { readonly variable: string; readonly module: string; readonly output: string }
  | {
      readonly variable: string;
      readonly param: string;
      /** Files on a share. `param` is then '' until the run is compiled. */
      readonly share?: ShareLiteral;
    };

export type PipelineOutput = Omit<OutputSpec, 'table'> & { readonly table?: TableSpec };

export interface PipelineFiles {
  readonly inputs: readonly PipelineInput[];
  readonly outputs: readonly PipelineOutput[];
}

export type InputDraft = PipelineInput & { readonly span: Span };

/** An output of a reusable pipeline has no span, because it was checked in its own file. */
export type OutputDraft = PipelineOutput & { readonly span?: Span };

export interface FilesDraft {
  readonly inputs: readonly InputDraft[];
  readonly outputs: readonly OutputDraft[];
}

/** The name of an input is used for both an environment variable and a directory. */
export const variablePattern = /^[A-Za-z_][A-Za-z0-9_]*$/;
export const outputPattern = /^[A-Za-z_][A-Za-z0-9_-]*$/;
const FORM = '${{ needs.MODULE.outputs.NAME }}, ${{ params.NAME }} or share:NAME/PATH';

const pathType = types.nonEmptyText(PATTERN_LENGTH_MAX);
const outputType = types.map({
  path: {
    type: pathType,
    description: 'A path or pattern inside the working directory.',
    required: true,
    expressions: true,
  },
  optional: {
    type: types.boolean,
    description: 'Lets the module succeed even if no file matches `path`.',
    default: '`false`',
  },
  type: {
    type: types.choice(['table']),
    description: 'Reads the file as a table, so that a `foreach` iterates over its rows.',
  },
  ...tableKeys,
});
const outputKeys = types.keyNames(outputType);

export const filesField = defineField({
  keys: {
    inputs: {
      type: types.mapOf(
        types.variableName,
        types.anyOf(
          types.oneOrList(types.expression, { minItems: 1, maxItems: FILES_PER_MODULE_MAX }),
          shareLiteralType,
        ),
        { maxProperties: FILES_PER_MODULE_MAX },
      ),
      description:
        'The files to fetch before the module starts. Each key names an environment variable that receives their path. Each value is `${{ needs.MODULE.outputs.NAME }}`, a list of those, `${{ params.NAME }}`, or `share:NAME/PATH`. Not allowed with `call`.',
      reference: 'src/pipeline/fields/module/inputs.md',
      expressions: true,
    },
    outputs: {
      type: types.mapOf(types.matching(outputPattern), types.anyOf(pathType, outputType), {
        maxProperties: FILES_PER_MODULE_MAX,
      }),
      description:
        'The artifacts to keep, as a map from name to a path or pattern inside the working directory. An expression may use `params`, `matrix`, `item` and `git`; its value is never a pattern. Unlike in GitHub Actions, these are files; write values to `$SKEIN_OUTPUT`. Not allowed with `call`.',
      reference: 'src/pipeline/fields/module/outputs.md',
      expressions: true,
    },
  },
  dependsOn: [actionField],
  draft: (fields, problems): { readonly files: FilesDraft } => ({
    files: checkFiles(fields, problems),
  }),
  read: (
    _fields,
    _problems,
    { files: { inputs, outputs } },
  ): { readonly files: PipelineFiles } => ({
    files: {
      inputs: inputs.map(({ span: _span, ...input }) => input),
      outputs: outputs.map(({ span: _span, ...output }) => output),
    },
  }),
  check({ files }, context) {
    for (const output of files.outputs) checkOutputExpressions(output, context);
    for (const input of files.inputs)
      if ('share' in input) checkShareLiteral(input.share, input.span, context);
  },
  rewrite: ({ files }, rename) => ({
    files: {
      inputs: files.inputs.map((input) =>
        'share' in input ? { ...input, share: renamedLiteral(input.share, rename) } : input,
      ),
      outputs: files.outputs.map((output) => ({
        ...output,
        pattern: renamedTemplate(output.pattern, rename),
      })),
    },
  }),
  templates: ({ files }) => files.outputs.map(({ pattern }) => pattern),
  compile({ name, files }, { params, positions, numbers, tableOutputs }) {
    const inputs = files.inputs
      .filter((input) => !isOmitted(input, params))
      .map((input) =>
        'param' in input ? input : { ...input, module: positions.get(input.module)! },
      );
    const outputs = files.outputs.map(({ table, ...output }) => ({
      ...output,
      ...(table && { table: tableOutputs.get(`${name} ${output.name}`)! }),
      ...withWrittenNumbers({ pattern: output.pattern }, numbers),
    }));
    return inputs.length === 0 && outputs.length === 0 ? {} : { files: { inputs, outputs } };
  },
  toJson: ({ files, action }) => (kindOfAction(action).hasFiles ? filesToJson(files) : {}),
});

export interface OutputsOnFailure {
  /** Whether artifacts are kept even if the module fails. */
  readonly outputsOnFailure: boolean;
}

export const outputsOnFailureField = defineField({
  keys: {
    'outputs-on-failure': {
      type: types.boolean,
      description:
        'Keeps the artifacts even if the module fails, for example test reports. They can be downloaded, and other modules receive them only with `failed-files: include`.',
      default: '`false`',
    },
  },
  read(fields, problems): OutputsOnFailure {
    const key = 'outputs-on-failure';
    const outputsOnFailure = fields.flag(key) ?? false;
    if (outputsOnFailure && fields.get('outputs') === undefined)
      problems.add(fields.keySpan(key), `${fields.label(key)} can only be used with \`outputs\``);
    return { outputsOnFailure };
  },
  compile: ({ outputsOnFailure }) => (outputsOnFailure ? { outputsOnFailure } : {}),
  toJson: ({ outputsOnFailure }) => (outputsOnFailure ? { 'outputs-on-failure': true } : {}),
});

/** Whether the input is an optional file parameter that this run was not given. */
export function isOmitted(input: PipelineInput, params: Params): boolean {
  return 'param' in input && params[input.param] === null;
}

function filesToJson({ inputs, outputs }: PipelineFiles): Readonly<Record<string, Json>> {
  return {
    inputs: Object.fromEntries(
      Array.from(
        Map.groupBy(inputs, ({ variable }) => variable),
        ([variable, [only, ...more]]) => [
          variable,
          more.length === 0 ? inputText(only!) : [only!, ...more].map(inputText),
        ],
      ),
    ),
    outputs: Object.fromEntries(
      outputs.map(({ name, pattern, optional, table }) => [
        name,
        table !== undefined
          ? { path: pattern, optional: optional === true, type: 'table', ...(table as object) }
          : optional === true
            ? { path: pattern, optional }
            : pattern,
      ]),
    ),
  };
}

function inputText(input: PipelineInput): Json {
  if ('share' in input) return literalToJson(input.share);
  return 'param' in input
    ? `\${{ params['${input.param}'] }}`
    : `\${{ needs[${literal(input.module)}].outputs.${input.output} }}`;
}

function checkFiles(fields: Fields, problems: Problems): FilesDraft {
  const inputs = entriesOf(fields, 'inputs', problems).flatMap((entry) =>
    readInputs(entry, fields, problems),
  );
  if (inputs.length > FILES_PER_MODULE_MAX)
    problems.add(
      fields.keySpan('inputs'),
      `${fields.label('inputs')} lists ${inputs.length} artifacts and file parameters`,
      {
        allowed: `at most ${FILES_PER_MODULE_MAX}`,
      },
    );
  const outputs = entriesOf(fields, 'outputs', problems).flatMap(
    (entry) => readOutput(entry, fields, problems) ?? [],
  );
  for (const key of ['inputs', 'outputs']) {
    const other = registered(fields);
    if (other !== undefined && fields.get(key) !== undefined)
      problems.add(
        fields.keySpan(key),
        `${fields.label(key)} and ${quote(other)} cannot be used together`,
        {
          hint: 'only `run` and `uses: ./file.ts#name` support files; a registered function returns its outputs as values',
        },
      );
  }
  return { inputs, outputs };
}

/**
 * Returns the key (`call` or `uses: fn:…`) with which the module calls a registered function, or
 * undefined if it calls none. Registered functions run in the node's process and have no working
 * directory.
 */
function registered(fields: Fields): string | undefined {
  if (fields.get('call') !== undefined) return 'call';
  const uses = fields.get('uses');
  return uses?.kind === 'scalar' && String(uses.value).startsWith('fn:') ? 'uses: fn:…' : undefined;
}

function entriesOf(fields: Fields, key: string, problems: Problems): readonly InputEntry[] {
  const map = fields.map(key);
  if (map === undefined) return [];
  if (map.entries.length > FILES_PER_MODULE_MAX)
    problems.add(map.span, `${fields.label(key)} has ${map.entries.length} entries`, {
      allowed: `at most ${FILES_PER_MODULE_MAX}`,
    });
  return map.entries.slice(0, FILES_PER_MODULE_MAX);
}

function textOf(
  { key, value }: InputEntry,
  label: string,
  allowed: string,
  problems: Problems,
): string | undefined {
  if (value.kind === 'scalar' && typeof value.value === 'string') return value.value;
  problems.add(value.span, `${label}: ${quote(key)} must be a string`, {
    found: describe(value),
    allowed,
  });
  return undefined;
}

function readOutput(
  entry: InputEntry,
  fields: Fields,
  problems: Problems,
): OutputDraft | undefined {
  const { key, keySpan, value } = entry;
  const label = fields.label('outputs');
  if (!outputPattern.test(key) || key.length > KEY_LENGTH_MAX || isReserved(key))
    problems.add(keySpan, `${label}: ${quote(key)} is not a valid output name`, {
      allowed: `letters, digits, _ and -, not starting with a digit, at most ${KEY_LENGTH_MAX} characters`,
    });
  const map =
    value.kind === 'map'
      ? new Fields(value, `${label}: ${quote(key)}`, { known: outputKeys }, problems)
      : undefined;
  if (map !== undefined && map.get('path') === undefined)
    problems.add(value.span, `${label}: ${quote(key)} has no \`path\``, {
      allowed: '{ path: PATTERN, optional: true }',
    });
  const pattern =
    map === undefined
      ? textOf(entry, label, 'a path or a pattern such as out/*.mkv', problems)
      : map.text('path');
  if (pattern === undefined) return undefined;
  const span = map?.get('path')?.span ?? value.span;
  const fault = patternFault(pattern);
  if (fault !== undefined)
    problems.add(span, `${label}: the pattern of ${quote(key)} ${fault}`, {
      found: quote(pattern),
      allowed:
        'a path or a pattern inside the working directory, such as result.json, out/*.mkv or logs/**',
    });
  const optional = map?.flag('optional') ?? false;
  const table = map && checkOutputTable(map, problems);
  if (table && fields.get('worker') !== undefined)
    problems.add(span, `${label}: the output of an HTTP worker cannot be a table`, {
      hint: 'report the rows as an output value that is a list',
    });
  return { name: key, pattern, ...(optional ? { optional } : {}), ...(table && { table }), span };
}

const patternContexts: readonly string[] = ['params', 'matrix', 'item', 'git'];

/** Whether an output is written like a value in GitHub Actions, which is an error of its own. */
export function isMeantAsValue({ pattern }: PipelineOutput): boolean {
  return (
    hasExpression(pattern) &&
    namesOrNone(pattern).some(({ context }) => !patternContexts.includes(context))
  );
}

function checkOutputExpressions(
  { name, pattern, span }: OutputDraft,
  { scope, text, problems }: CheckContext,
): void {
  if (span === undefined || !hasExpression(pattern)) return;
  const label = `${scope.label}: \`outputs\`: the pattern of ${quote(name)}`;
  const names = namesOrNone(pattern);
  const other = names.find(({ context }) => !patternContexts.includes(context));
  if (other !== undefined)
    problems.add(span, `${label} cannot refer to ${quote(other.context)}`, {
      found: quote(pattern),
      allowed: 'expressions over params, matrix, item and git',
      hint: 'unlike in GitHub Actions, `outputs` lists files; to pass a value, write NAME=VALUE to $SKEIN_OUTPUT, or use `output-values` with steps',
    });
  else if (scope.item === 'file' && names.some(isLocalPath))
    problems.add(span, `${label} uses the item's path, which is outside the working directory`, {
      found: quote(pattern),
      hint: 'use item.name, item.stem, item.ext, item.relpath or item.dir',
    });
  else checkTemplate(pattern, span, text, { ...scope, label }, problems);
}

/** Returns the references in a template, or none if it has a syntax error. */
function namesOrNone(template: string): ReturnType<typeof namesOf> {
  return unlessInvalid(() => namesOf(template)) ?? [];
}

function patternFault(pattern: string): string | undefined {
  if (pattern.trim() === '') return 'is empty';
  if (pattern.length > PATTERN_LENGTH_MAX) return `has more than ${PATTERN_LENGTH_MAX} characters`;
  if (/\p{Cc}/u.test(pattern) || !pattern.isWellFormed())
    return 'contains a control character or an unpaired surrogate';
  if (pattern.includes('\\')) return 'contains a backslash; use / as the path separator';
  if (/^(?:\/|~|[A-Za-z]:)/.test(pattern)) return 'must be relative to the working directory';
  return pattern.split('/').includes('..') ? 'points outside the working directory' : undefined;
}

/** Reads one entry of `inputs`. If its value is a list, returns one input per list element. */
function readInputs(entry: InputEntry, fields: Fields, problems: Problems): InputDraft[] {
  const { key, value } = entry;
  if (value.kind !== 'list') return [readInput(entry, fields, problems) ?? []].flat();
  const inputs = value.items.flatMap(
    (item) => readInput({ ...entry, value: item }, fields, problems) ?? [],
  );
  const other = value.items.length === 0 ? value : inputs.find((input) => 'param' in input);
  if (other !== undefined)
    problems.add(
      other.span,
      `${fields.label('inputs')}: ${quote(key)} must be a list of module outputs`,
      {
        allowed: '[${{ needs.MODULE.outputs.NAME }}, …]: their files are placed in one directory',
      },
    );
  return inputs;
}

function readInput(entry: InputEntry, fields: Fields, problems: Problems): InputDraft | undefined {
  const { key, keySpan, value } = entry;
  const label = fields.label('inputs');
  if (key.startsWith('SKEIN_'))
    problems.add(keySpan, `${label}: names that start with SKEIN_ are reserved`, {
      found: quote(key),
    });
  else if (!variablePattern.test(key) || key.length > KEY_LENGTH_MAX || isReserved(key))
    problems.add(keySpan, `${label}: ${quote(key)} is not a valid environment variable name`, {
      allowed: `letters, digits and _, not starting with a digit, at most ${KEY_LENGTH_MAX} characters`,
    });
  const share = readShareLiteral(value, `${label}: ${quote(key)}`, problems);
  if (share !== undefined) return { variable: key, param: '', share, span: value.span };
  const text = textOf(entry, label, FORM, problems);
  if (text === undefined) return undefined;
  const source = sourceOf(text);
  if (source !== undefined) return { variable: key, ...source, span: value.span };
  const [module = '', output = ''] = /^[\w.-]+$/.test(text) ? text.split('.') : [];
  const readsItem = namesOrNone(text).some(({ context }) => context === 'item');
  const itemHint = `an item's files arrive without \`inputs\`; ${FILE_PAIRS_HINT}`;
  const hint =
    output === ''
      ? undefined
      : `did you mean ${quote(`\${{ needs.${module}.outputs.${output} }}`)}?`;
  problems.add(
    value.span,
    `${label}: ${quote(key)} must refer to one artifact or one file parameter`,
    { found: quote(text), allowed: FORM, hint: readsItem ? itemHint : hint },
  );
  return undefined;
}

/**
 * Parses an input written as `${{ needs.MODULE.outputs.NAME }}` or `${{ params.NAME }}`. Returns
 * undefined for any other text.
 */
function sourceOf(
  text: string,
): { readonly module: string; readonly output: string } | { readonly param: string } | undefined {
  return unlessInvalid(() => {
    const [part, ...rest] = parseTemplate(text.trim());
    if (part?.kind !== 'expression' || rest.length > 0) return undefined;
    const references = referencesOf(parseExpression(part.text), part.text);
    const [reference] = references;
    if (reference === undefined || references.length > 1) return undefined;
    const [param, ...below] = reference.path;
    if (reference.context === 'params' && param !== undefined && below.length === 0)
      return { param };
    if (reference.context !== 'needs') return undefined;
    const [module, section, output, ...more] = reference.path;
    return module !== undefined &&
      section === 'outputs' &&
      output !== undefined &&
      more.length === 0
      ? { module, output }
      : undefined;
  });
}

export interface FilesOfModule {
  readonly name: string;
  readonly needs: readonly string[];
  readonly files: FilesDraft;
}

/**
 * Checks that every input names an existing artifact or file parameter. It runs after all modules
 * have been read.
 */
export function checkInputs(
  modules: readonly FilesOfModule[],
  params: Readonly<Record<string, ParamSpec>>,
  problems: Problems,
): void {
  const outputs = new Map(
    modules.map(({ name, files }) => [name, files.outputs.map((output) => output.name)]),
  );
  for (const { name, needs, files } of modules) {
    for (const input of files.inputs) {
      const { variable, span } = input;
      const label = `module ${quote(name)}: \`inputs\`: ${quote(variable)}`;
      if ('param' in input) {
        if (input.share === undefined) checkParamInput(input.param, params, label, span, problems);
        continue;
      }
      const { module, output } = input;
      const there = outputs.get(module);
      if (there === undefined)
        problems.add(span, `${label} refers to module ${quote(module)}, which does not exist`, {
          hint: didYouMean(suggest(module, needs)),
        });
      else if (!needs.includes(module))
        problems.add(span, `${label}: module ${quote(module)} is not a dependency of this module`, {
          hint: `add the dependency: needs: [${[...needs, module].slice(-5).join(', ')}]`,
        });
      else if (!there.includes(output)) {
        const hint =
          didYouMean(suggest(output, there)) ??
          (there.length === 0
            ? `it declares no artifacts; add outputs: { ${output}: PATTERN } to that module`
            : `available artifacts: ${there.slice(0, 10).join(', ')}`);
        problems.add(
          span,
          `${label}: module ${quote(module)} has no artifact named ${quote(output)}`,
          { hint },
        );
      }
    }
  }
}

function checkParamInput(
  name: string,
  params: Readonly<Record<string, ParamSpec>>,
  label: string,
  span: Span,
  problems: Problems,
): void {
  const param = Object.hasOwn(params, name) ? params[name] : undefined;
  if (param === undefined)
    problems.add(span, `${label} refers to parameter ${quote(name)}, which does not exist`, {
      hint:
        didYouMean(suggest(name, Object.keys(params))) ??
        `declare it: params: { ${name}: { type: file } }`,
    });
  else if (!isFileType(param.type))
    problems.add(
      span,
      `${label}: parameter ${quote(name)} is of type ${param.type}, but inputs must be files`,
      {
        hint: `read it as \${{ params.${name} }} in \`run\` or \`env\`, or declare it with \`type: file\``,
      },
    );
}
