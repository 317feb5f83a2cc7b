/** Reads a module that stands for all modules of another pipeline: `uses: ./other.yaml` and `with`. */
import type { OutputSpec } from '../../../../core/cell/spec/types.ts';
import { isSkeinError } from '../../../../errors.ts';
import { isOneName } from '../../pipeline/outputs.ts';
import { hasExpression } from '../../../expressions/syntax.ts';
import { describe, type Fields } from '../../../text/map-reader.ts';
import type { InputEntry } from '../../../text/input.ts';
import type { ParamSpec, Pipeline } from '../../../model.ts';
import { isFileType } from '../../../files/param-files.ts';
import { resolveParams } from '../../../params/resolve.ts';
import { isPart, type Parts } from '../../../reusable/load.ts';
import { didYouMean, quote, type Problems, type Span } from '../../../text/problems.ts';
import { namesOf } from '../../../expressions/renaming.ts';
import { suggest } from '../../../text/suggest.ts';

export interface PartDraft {
  readonly file: string;
  readonly pipeline: Pipeline;
  /** What is given, by the name of the parameter: text, in which there may be expressions. */
  readonly given: ReadonlyMap<string, { readonly value: string; readonly span: Span }>;
}

/** What may stand beside it; all else is said of each module on its own. */
const keys: readonly string[] = [
  'name',
  'uses',
  'with',
  'needs',
  'dependsOn',
  'after',
  'together',
  'if',
  'foreach',
  'strategy',
  'fail-fast',
  'max-parallel',
  'description',
];

/** @returns undefined for any other module, and where there is nothing to read. */
export function checkPart(fields: Fields, parts: Parts, problems: Problems): PartDraft | undefined {
  const node = fields.get('uses');
  const file = node?.kind === 'scalar' ? node.value : undefined;
  if (typeof file !== 'string' || !isPart(file)) {
    if (fields.get('with') !== undefined)
      problems.add(
        fields.keySpan('with'),
        `${fields.label('with')} belongs to \`uses: ./other.yaml\`, whose parameters it gives`,
        { hint: 'commands and functions get values by `env`' },
      );
    return undefined;
  }
  const pipeline = parts.get(file);
  if (pipeline === undefined) return undefined;
  for (const key of fields.keys) {
    if (keys.includes(key)) continue;
    problems.add(
      fields.keySpan(key),
      `${fields.label(key)} is said of one module, and \`uses\` brings all of ${quote(file)}`,
      { allowed: keys.join(', '), hint: 'write it into that file, to the modules that it is for' },
    );
  }
  const map = fields.map('with');
  const given = new Map(
    (map?.entries ?? []).flatMap((entry) => readGiven(entry, fields, pipeline, problems)),
  );
  for (const [name, { required }] of Object.entries(pipeline.params)) {
    if (!required || map?.entries.some(({ key }) => key === name) === true) continue;
    problems.add(
      map === undefined ? node!.span : fields.keySpan('with'),
      `${fields.label('with')}: parameter ${quote(name)} of ${quote(file)} is missing`,
    );
  }
  return { file, pipeline, given };
}

/** Outputs of a part that are the files of one of its modules; they are found where that one leaves them. */
export function filesOfPart({ outputs, modules }: Pipeline): OutputSpec[] {
  const files = new Map(modules.map((module) => [module.name, module.files.outputs]));
  return Object.entries(outputs).flatMap(([name, value]) => {
    const [reference] = isOneName(value) ? namesOf(value) : [];
    const [module = '', section, output] = reference?.path ?? [];
    const found =
      section === 'outputs'
        ? files.get(module)?.find((declared) => declared.name === output)
        : undefined;
    return found === undefined ? [] : [{ ...found, name }];
  });
}

function readGiven(
  { key, keySpan, value }: InputEntry,
  fields: Fields,
  { params }: Pipeline,
  problems: Problems,
): [string, { value: string; span: Span }][] {
  const label = fields.label('with');
  const names = Object.keys(params);
  const spec = Object.hasOwn(params, key) ? params[key] : undefined;
  if (spec === undefined) {
    problems.add(keySpan, `${label}: unknown parameter ${quote(key)}`, {
      hint:
        didYouMean(suggest(key, names)) ??
        (names.length === 0 ? 'that pipeline has none' : `there are ${names.join(', ')}`),
    });
    return [];
  }
  if (value.kind !== 'scalar' || value.value === null) {
    problems.add(value.span, `${label}: the value of ${quote(key)} must be text or a number`, {
      found: describe(value),
      hint: 'a list is the text of it in JSON, which that pipeline reads with fromJSON',
    });
    return [];
  }
  const fault = faultOf(key, spec, value.source);
  if (fault !== undefined) problems.add(value.span, `${label}: ${fault}`);
  return [[key, { value: value.source, span: value.span }]];
}

/** Of what is known already: expressions get their values later. */
export function faultOf(name: string, spec: ParamSpec, value: string): string | undefined {
  if (hasExpression(value) || isFileType(spec.type)) return undefined;
  try {
    resolveParams({ name: '', params: { [name]: spec } }, { [name]: value });
    return undefined;
  } catch (error) {
    if (isSkeinError(error)) return error.message;
    throw error;
  }
}
