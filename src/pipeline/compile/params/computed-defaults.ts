/** Fills in the defaults of parameters that are expressions over `git` and other parameters. */
import { gitNames } from '../../expressions/git-values.ts';
import { namesOf } from '../../expressions/renaming.ts';
import { NO_CHECKOUT } from '../../git/facts.ts';
import type { GitReader } from '../../git/reader.ts';
import { GitFailure } from '../../git/run-git.ts';
import { computedDefault, type DefaultSources } from '../../params/computed-default.ts';
import { isGiven, type Params, type ParamSpecs } from '../../params/spec.ts';

/**
 * Adds the defaults that can be computed to the known values. The other parameters stay required,
 * and their specs say why.
 * @param given Those of the known values that were given explicitly.
 * @throws SkeinError PARAM_INVALID
 */
export async function withComputedDefaults<P extends { readonly params: ParamSpecs }>(
  pipeline: P,
  known: Params,
  reader: GitReader,
  given: Params = known,
): Promise<{ readonly pipeline: P; readonly given: Params }> {
  const values = { ...known };
  const specs = { ...pipeline.params };
  for (const [name, spec] of Object.entries(specs)) {
    if (spec.computed === undefined || isGiven(known, name)) continue;
    const git = await factsFor(spec.computed, reader);
    const found = computedDefault(name, { specs, given, values, git });
    if ('value' in found) values[name] = found.value;
    else specs[name] = { ...spec, whyRequired: found };
  }
  return { pipeline: { ...pipeline, params: specs }, given: values };
}

async function factsFor(template: string, reader: GitReader): Promise<DefaultSources['git']> {
  const properties = namesOf(template).flatMap(({ context, path: [name] }) =>
    context === 'git' ? (name ?? gitNames) : [],
  );
  if (properties.length === 0) return NO_CHECKOUT;
  try {
    return (await reader.read(new Set(properties))) ?? NO_CHECKOUT;
  } catch (error) {
    if (error instanceof GitFailure) return error.message;
    throw error;
  }
}
