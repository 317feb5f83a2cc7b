/** Finds the values that an expression inserts without a fallback, and refuses unset outputs. */
import { FunctionCall, Grouping, type Expr } from '@actions/expressions/ast';
import { commaList } from '../../core/text/list.ts';
import { isPlainReference, referencesOf, type Reference } from './syntax.ts';

const NAMES_SHOWN_MAX = 5;
/** The result of these functions contains their arguments. */
const PASSING_FUNCTIONS: readonly string[] = ['tojson', 'fromjson', 'format', 'join'];

export interface KnownOutputs {
  readonly needs: Readonly<Record<string, { readonly outputs: object }>>;
  /** The dependencies that have succeeded, so that an output which they lack is an error. */
  readonly completeNeeds?: readonly string[] | undefined;
}

/** @throws Error if the expression inserts an output that a complete dependency has not set. */
export function refuseUnsetOutputs(
  expression: Expr,
  { needs, completeNeeds = [] }: KnownOutputs,
): void {
  if (completeNeeds.length === 0) return;
  for (const [id, section, name] of insertedPaths('needs', expression)) {
    const module = completeNeeds.find((each) => each.toLowerCase() === id?.toLowerCase());
    if (module === undefined || section !== 'outputs' || name === undefined) continue;
    const { outputs } = needs[module]!;
    if (Object.hasOwn(outputs, name)) continue;
    const names = Object.keys(outputs);
    if (names.some((each) => each.toLowerCase() === name.toLowerCase())) continue;
    const set = names.length === 0 ? 'no outputs' : `only ${commaList(names, NAMES_SHOWN_MAX)}`;
    throw new Error(
      `needs.${module}.outputs.${name} is not set: ${module} set ${set}. Correct the name, or add a fallback such as \`|| ''\``,
    );
  }
}

/**
 * Returns the path of each reference to a context whose value the expression yields. Those in a
 * comparison or with `||` are skipped, because they may legitimately be unset.
 */
export function insertedPaths(wanted: string, expression: Expr): Reference['path'][] {
  if (expression instanceof Grouping) return insertedPaths(wanted, expression.group);
  if (expression instanceof FunctionCall)
    return PASSING_FUNCTIONS.includes(expression.functionName.lexeme.toLowerCase())
      ? expression.args.flatMap((each) => insertedPaths(wanted, each))
      : [];
  if (!isPlainReference(expression)) return [];
  return referencesOf(expression, '').flatMap(({ context, path }) =>
    context === wanted ? [path] : [],
  );
}
