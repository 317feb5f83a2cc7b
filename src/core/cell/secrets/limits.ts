/** Reads and stores which triggers a secret is limited to. `trust.ts` decides which runs count as theirs. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState } from '../state/state.ts';
import type { RowWrite, Version } from '../tables/table.ts';
import { decodeValue, encodeValue } from '../tables/values.ts';

/** The names of the triggers that may use a secret, or undefined if any run may. */
export type SecretLimit = readonly string[] | undefined;

const limits = new WeakMap<Version, { readonly triggers: SecretLimit }>();

export function limitOfVersion(version: Version): SecretLimit {
  const read = () => ({ triggers: decodeValue('secrets', version.value)!.triggers });
  return getOrCreate(limits, version, read).triggers;
}

/** If a merge has left conflicting or duplicate secrets, all of their limits apply. */
export function limitOf(state: CellState, secret: string): SecretLimit {
  const rows = state.tables.secrets.rows.get(secret) ?? [];
  const isLoose = mutant(state.hooks, 'merge-loosens-secret-limit');
  return commonLimit(rows.flatMap(({ versions }) => (isLoose ? [versions[0]] : versions)));
}

/** Returns the triggers that all of these versions allow. */
export function commonLimit(versions: readonly Version[]): SecretLimit {
  let limit: SecretLimit;
  for (const triggers of versions.map(limitOfVersion))
    if (triggers !== undefined) limit = (limit ?? triggers).filter((one) => triggers.includes(one));
  return limit;
}

/**
 * Gives the value of a write this limit. The limit is part of the version's id: if a resent write
 * keeps another limit on each side of a partition, a merge must see both.
 */
export function withLimit(row: RowWrite, triggers: SecretLimit): RowWrite {
  const given = decodeValue('secrets', row.value);
  if (given === undefined || (given.triggers ?? triggers) === undefined) return row;
  const { triggers: _old, ...rest } = given;
  const value = encodeValue('secrets', { ...rest, ...(triggers && { triggers }) });
  return { ...row, value, write: JSON.stringify([row.write, triggers]) };
}

/** @param trigger The name of a trusted trigger, or undefined for any other user of the secret. */
export function isWithheld(state: CellState, secret: string, trigger: string | undefined): boolean {
  const limit = limitOf(state, secret);
  return limit !== undefined && (trigger === undefined || !limit.includes(trigger));
}

/** Returns a secret whose limit names this trigger, which only an admin may then change. */
export function secretLimitedTo({ tables }: CellState, trigger: string): string | undefined {
  for (const [secret, rows] of tables.secrets.rows)
    for (const { versions } of rows)
      if (versions.some((version) => limitOfVersion(version)?.includes(trigger))) return secret;
  return undefined;
}

/** Says why a secret is withheld, and how to get it. */
export function describeLimit(state: CellState, secret: string): string {
  const [first, ...others] = limitOf(state, secret) ?? [];
  if (first === undefined)
    return `no trigger may use the secret ${secret} since a merge; ask an admin to run \`skein secret limit ${secret} --trigger NAME\``;
  const triggers =
    others.length === 0 ? `trigger ${first}` : `triggers ${[first, ...others].join(', ')}`;
  return `the secret ${secret} is limited to the ${triggers}, as last added by an admin; start a run with \`skein trigger run ${first}\`, or ask an admin to add the trigger again or to change the limit`;
}
