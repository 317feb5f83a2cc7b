/** Finds secrets in a cell's state, where their values are encrypted. */
import { SECRET_REFERENCE } from '../../../records/automation/notifications.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import type { ModuleSpec, RunSpec } from '../spec/types.ts';
import { specOf } from '../state/accessors.ts';
import { isFinal, type CellState, type RunRecord } from '../state/state.ts';
import { decodeValue } from '../tables/values.ts';
import { secretDenial } from './builds.ts';
import { describeLimit, isWithheld } from './limits.ts';
import { trustedTriggerOf } from './trust.ts';

/** The number of missing secrets that a refusal names. */
const NAMED_MAX = 10;

export interface SealedSecret {
  readonly name: string;
  /**
   * The number of secrets with this name. It is 0 if there is none, and above 1 if a merge brought
   * together secrets that were created separately. Only a secret with a count of 1 can be used.
   */
  readonly count: number;
  /** The encrypted value, followed by the conflicting ones that a merge found. None if it is withheld. */
  readonly sealed: readonly string[];
}

/** @param trigger The trusted trigger that the secret is for, if any (`trust.ts`). */
export function sealedSecret(
  state: CellState,
  name: string,
  trigger: string | undefined,
): SealedSecret {
  const rows = state.tables.secrets.rows.get(name) ?? [];
  const versions = rows.length === 1 && !isWithheld(state, name, trigger) ? rows[0]!.versions : [];
  const sealed = versions.map(({ value }) => decodeValue('secrets', value)!.sealed);
  return { name, count: rows.length, sealed };
}

/** Returns the secrets that are sent with a claim. Those that its build may not use are left out. */
export function secretsOfClaim(
  state: CellState,
  spec: RunSpec,
  names: readonly string[],
): SealedSecret[] {
  return names
    .filter((name) => secretDenial(spec, name) === undefined)
    .map((name) => sealedSecret(state, name, trustedTriggerOf(spec)));
}

/**
 * Identifies the writes that set the current values of these secrets. It reveals nothing about the
 * values, and stays the same when they are resealed.
 */
export function secretsVersion(state: CellState, names: readonly string[]): string {
  const hasher = new Hasher();
  for (const name of names) {
    const rows = state.tables.secrets.rows.get(name) ?? [];
    hasher.word(rows.length);
    for (const { id, versions } of rows) hasher.text(id).text(versions[0].id);
  }
  return hasher.hex();
}

/** Says why a secret without a value cannot be used, and how to correct that. */
export function describeUnusable({ name, count }: Pick<SealedSecret, 'name' | 'count'>): string {
  if (count === 1)
    return `the secret ${name} is limited to triggers, and this run is not trusted with it; see \`skein secret list\`, and start the trigger again`;
  return count === 0
    ? `the secret ${name} does not exist; create it with \`skein secret set ${name}\``
    : `${count} secrets are named ${name} since a merge; replace them with \`skein secret set ${name}\`, or see \`skein secret list\``;
}

/**
 * Returns why a new run must be refused because of its secrets, or undefined. Modules that cannot
 * run do not count: those whose result is reused, and those whose `if` is already false.
 */
export function secretsProblem(state: CellState, run: RunRecord): string | undefined {
  const hasSecrets = run.spec.modules.some(({ secrets }) => secrets !== undefined);
  const open = hasSecrets ? run.modules.filter(({ phase }) => !isFinal(phase)) : [];
  return specSecretsProblem(state, run.spec, trustedTriggerOf(run.spec), open.map(specOf));
}

/** Returns why a spec's receivers or these of its modules cannot get their secrets, if any. */
export function specSecretsProblem(
  state: CellState,
  spec: RunSpec,
  trigger: string | undefined,
  modules: readonly ModuleSpec[] = spec.modules,
): string | undefined {
  if (mutant(state.hooks, 'missing-secret-accepted')) return undefined;
  const unusable = new Map<string, { readonly module: string; readonly count: number }>();
  for (const { name: module, secrets, variableSecrets, condition } of modules) {
    if (secrets === undefined || condition?.under === 0) continue;
    for (const name of secrets) {
      // It may be behind an `if`, so the module fails only when it reads it.
      if (secretDenial(spec, name) !== undefined) continue;
      if (isWithheld(state, name, trigger))
        return `module "${module}": ${describeLimit(state, name)}`;
      const count = state.tables.secrets.rows.get(name)?.length ?? 0;
      // The node that runs the module may have a variable of that name.
      if (count === 0 && variableSecrets?.includes(name) === true) continue;
      if (count !== 1 && !unusable.has(name)) unusable.set(name, { module, count });
    }
  }
  const [first, ...others] = unusable;
  if (first === undefined) return receiversProblem(state, spec, trigger);
  const [name, { module, count }] = first;
  const more = others.slice(0, NAMED_MAX).map(([other]) => other);
  const also = more.length === 0 ? '' : `. Also unavailable: ${more.join(', ')}`;
  return `module "${module}": ${describeUnusable({ name, count })}${also}`;
}

function receiversProblem(
  state: CellState,
  spec: RunSpec,
  trigger: string | undefined,
): string | undefined {
  for (const { url } of spec.notify ?? [])
    for (const [, name = ''] of url.matchAll(SECRET_REFERENCE)) {
      if (spec.occasion?.build !== undefined && isWithheld(state, name, undefined))
        return `notify: the address in a commit cannot use the limited secret ${name}; use a receiver of the cluster (\`skein notify add\`)`;
      if (isWithheld(state, name, trigger)) return `notify: ${describeLimit(state, name)}`;
      const secret = sealedSecret(state, name, trigger);
      if (secret.count !== 1) return `notify: ${describeUnusable(secret)}`;
    }
  return undefined;
}
