/** Checks a parameter's `default` that is an expression over `git` and other parameters. */
import { namesOf, renamedTemplate, type Name } from '../../expressions/renaming.ts';
import { ExpressionProblem } from '../../expressions/syntax.ts';
import { isFileType } from '../../params/given-files.ts';
import { GIVEN, type ParamSpecs } from '../../params/spec.ts';
import type { Fields } from '../../text/map-reader.ts';
import { didYouMean, quote, type Problems } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { checkTemplate, submissionScope } from '../references.ts';

export interface OtherParams {
  /** The names of all parameters. */
  readonly names: ReadonlySet<string>;
  /** The parameters that are declared before the one that is being read. */
  readonly earlier: ParamSpecs;
}

const READS_GIT = /(?<![\w.'-])git\s*[.[)]/;
const READS_PARAM = /(?<![\w.'-])params\s*(?:\.|\[\s*')([\w-]+)/g;

/**
 * Returns the `default` if it reads `git` or a declared parameter. Any other default is literal
 * text, even with `${{`.
 */
export function checkComputedDefault(
  fields: Fields,
  others: OtherParams,
  problems: Problems,
): string | undefined {
  const node = fields.get('default');
  if (node?.kind !== 'scalar' || typeof node.value !== 'string') return undefined;
  const { value, span } = node;
  const open = value.indexOf('${{');
  const inside = open === -1 ? '' : value.slice(open, value.lastIndexOf('}}'));
  const readsParam = [...inside.matchAll(READS_PARAM)].some(([, name]) => others.names.has(name!));
  if (!readsParam && !READS_GIT.test(inside)) return undefined;
  const label = fields.label('default');
  let rest = value;
  try {
    const fault = namesOf(value)
      .map((name) => faultOf(name, others))
      .find((found) => found !== undefined);
    if (fault !== undefined) {
      problems.add(span, `${label} cannot read ${quote(fault.name)}`, fault.advice);
      return value;
    }
    rest = renamedTemplate(value, (context, { length }) =>
      context === 'params' ? { text: 'null', parts: length } : undefined,
    );
  } catch (error) {
    // `checkTemplate` reports syntax errors with a better message.
    if (!(error instanceof ExpressionProblem)) throw error;
  }
  checkTemplate(rest, span, '', submissionScope(label, {}), problems);
  return value;
}

interface Fault {
  readonly name: string;
  readonly advice: { readonly allowed?: string; readonly hint?: string | undefined };
}

function faultOf({ context, path }: Name, { names, earlier }: OtherParams): Fault | undefined {
  if (context === 'git') return undefined;
  const allowed = `\`git\`, \`params.NAME\`, \`params.NAME.${GIVEN}\``;
  if (context !== 'params') return { name: context, advice: { allowed } };
  const name = [context, ...path].join('.');
  const [param, ...below] = path;
  if (param === undefined) return { name, advice: { allowed } };
  if (!names.has(param))
    return { name, advice: { hint: didYouMean(suggest(param, names)) ?? 'it is not declared' } };
  if (below.length > 0)
    return below.join('.') === GIVEN ? undefined : { name, advice: { allowed } };
  if (!Object.hasOwn(earlier, param))
    return { name, advice: { hint: 'a default can read only the parameters declared before it' } };
  const { type } = earlier[param]!;
  // A `number` would lose its spelling, such as 3.10.
  return isFileType(type) || type === 'number'
    ? { name, advice: { allowed: 'parameters of type string, integer or boolean' } }
    : undefined;
}
