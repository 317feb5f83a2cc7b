/** Defined only by `npm run build`, because mutation tests never run against a built program. */
declare const SKEIN_BUILT: true;

/** The set of rules that a mutation test has disabled, by name. */
export interface Mutants<Name extends string> {
  has(name: Name): boolean;
}

/**
 * Whether a mutation test has disabled this rule to prove that a check detects the violation. In a
 * build this function is empty, and esbuild removes every call along with the rule name.
 */
export function mutant<Name extends string>(
  of: { readonly mutants?: Mutants<Name> },
  name: NoInfer<Name>,
): boolean | undefined {
  return typeof SKEIN_BUILT === 'undefined' ? of.mutants?.has(name) : undefined;
}
