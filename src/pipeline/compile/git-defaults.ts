/** Evaluates the defaults of parameters that are expressions over `git`. */
import type { GitFacts } from '../../records/run.ts';
import { SkeinError } from '../../errors.ts';
import { evaluateEnv } from '../expressions/expressions.ts';
import { namesOf, renamedTemplate } from '../expressions/renaming.ts';
import { NO_CHECKOUT } from '../git/facts.ts';
import type { GitReader } from '../git/reader.ts';
import { GitFailure } from '../git/run-git.ts';
import { gitLiterals, gitNames, whyUnknown } from '../expressions/git-values.ts';
import { quote } from '../text/problems.ts';
import type { Params, ParamSpecs } from '../params/spec.ts';

/**
 * Adds the defaults that the checkout can tell to the given parameters. The others stay required,
 * and their specs say why.
 * @throws SkeinError PARAM_INVALID
 */
export async function withGitDefaults<P extends { readonly params: ParamSpecs }>(
  pipeline: P,
  given: Params,
  reader: GitReader,
): Promise<{ readonly pipeline: P; readonly given: Params }> {
  const values = { ...given };
  const params = { ...pipeline.params };
  for (const [name, spec] of Object.entries(params)) {
    const { fromGit } = spec;
    if (fromGit === undefined || (Object.hasOwn(given, name) && given[name] !== null)) continue;
    const found = await reader.read(propertiesOf(fromGit)).then(
      (facts) => gitDefault(name, fromGit, facts),
      (error: unknown) => {
        if (error instanceof GitFailure) return { unknown: error.message };
        throw error;
      },
    );
    if ('value' in found) values[name] = found.value;
    else params[name] = { ...spec, whyRequired: found.unknown };
  }
  return { pipeline: { ...pipeline, params }, given: values };
}

/**
 * Returns the value of a parameter's default, or why the facts cannot tell it.
 * @throws SkeinError PARAM_INVALID
 */
export function gitDefault(
  name: string,
  template: string,
  facts: GitFacts = NO_CHECKOUT,
): { readonly value: string } | { readonly unknown: string } {
  for (const property of propertiesOf(template)) {
    const why = whyUnknown(property, facts);
    if (why !== undefined) return { unknown: `its default reads \`git.${property}\`, but ${why}` };
  }
  try {
    const value = renamedTemplate(template, gitLiterals(facts));
    return { value: evaluateEnv({ value }, { params: {}, needs: {} })['value']! };
  } catch (error) {
    const why = (error as Error).message.replace(/^env value: /, '');
    const message = `parameter ${quote(name)}: \`default\` cannot be evaluated: ${why}`;
    throw new SkeinError('PARAM_INVALID', message, {}, { cause: error });
  }
}

function propertiesOf(template: string): ReadonlySet<string> {
  return new Set(namesOf(template).flatMap(({ path: [name] }) => name ?? gitNames));
}
