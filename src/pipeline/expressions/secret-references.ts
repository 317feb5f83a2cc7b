/** Finds the secrets that templates read, directly or through environment variables. */
import { namesOf, type Name } from './renaming.ts';

type Templates = Readonly<Record<string, string>>;

/** Returns the names of the secrets that the templates read directly, sorted. */
export function secretNamesIn(templates: readonly string[]): string[] {
  const names = templates
    .filter((template) => template.includes('secrets'))
    .flatMap(namesOf)
    .flatMap(({ context, path }) => (context === 'secrets' ? path.slice(0, 1) : []));
  return [...new Set(names)].sort();
}

/**
 * Whether a reference reads a secret. Steps look up `env` without regard to case.
 * @param variables The result of `secretVariables`.
 */
export function readsSecret(
  { context, path: [name] }: Pick<Name, 'context' | 'path'>,
  variables: ReadonlySet<string>,
): boolean {
  if (context !== 'env') return context === 'secrets';
  return name === undefined ? variables.size > 0 : variables.has(name.toLowerCase());
}

/**
 * Returns the lower-case names of the variables whose values depend on a secret.
 * @param outer The same for the enclosing environment, which `env` can read. They are included.
 */
export function secretVariables(env: Templates, outer: Iterable<string> = []): ReadonlySet<string> {
  const found = new Set(outer);
  if (found.size === 0 && secretNamesIn(Object.values(env)).length === 0) return found;
  const references = Object.entries(env).map(([name, text]) => [name, namesOf(text)] as const);
  for (let before = -1; before !== found.size;) {
    before = found.size;
    for (const [name, names] of references)
      if (names.some((each) => readsSecret(each, found))) found.add(name.toLowerCase());
  }
  return found;
}

/** Removes the variables that depend on a secret, so that the rest can be evaluated and shown. */
export function withoutSecretVariables(env: Templates): Templates {
  const hidden = secretVariables(env);
  if (hidden.size === 0) return env;
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !hidden.has(name.toLowerCase())),
  );
}
