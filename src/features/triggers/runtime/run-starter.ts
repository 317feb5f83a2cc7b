/** Answers the query `runStarter`: whose rights the tasks of a run have when they start jobs. */
import { findRun } from '../../../core/cell/state/accessors.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { tokenValueOf } from '../../../core/cell/tokens/rows.ts';
import { SkeinError } from '../../../errors.ts';
import type { TokenValue } from '../../../records/access.ts';

export type RunStarter =
  /** The run builds a commit of a followed repository. */
  | { readonly kind: 'repository' }
  /** A schedule, a webhook, a file or the program that embeds a node has started the run. */
  | { readonly kind: 'cluster' }
  | { readonly kind: 'owner' | 'unknown-token'; readonly name: string }
  | ({ readonly kind: 'token'; readonly name: string; readonly tokenId: string } & Pick<
      TokenValue,
      'role' | 'limits'
    >);

export function runStarter(state: CellState, runId: string): RunStarter | SkeinError {
  const run = findRun(state, runId);
  if (run === undefined) return new SkeinError('RUN_NOT_FOUND', `no run has the id ${runId}`);
  const { startedBy: name, tokenId, spec } = run;
  if (spec.occasion?.build !== undefined) return { kind: 'repository' };
  // A token may be named `webhook`, and any spec may name a trigger. Only the reducer sets `occasion`.
  const isDelivery = spec.trigger?.kind === 'webhook' && spec.occasion?.rerunOf === '';
  if (name === '' || (name === 'webhook' && isDelivery)) return { kind: 'cluster' };
  // The name of a node's owner contains `@`, which the name of a token cannot.
  if (name.includes('@')) return { kind: 'owner', name };
  const row = state.tables.tokens.rows.get(name)?.find(({ id }) => id === tokenId);
  if (row === undefined) return { kind: 'unknown-token', name };
  const { role, limits } = tokenValueOf(row);
  return { kind: 'token', name, tokenId, role, ...(limits && { limits }) };
}
