/** Identifies who started a run, so that nodes keep the processes of different submitters apart. */
import { Hasher } from '../lib/hash.ts';
import { isForkBuild } from './secrets/builds.ts';
import { trustScopeOf } from './secrets/trust.ts';
import { originOf } from './state/lineage/lineage.ts';
import type { CellState, RunRecord } from './state/state.ts';
import { isTaskModule } from './spec/task-modules.ts';

/** Returns the value of `RunRecord.tokenId` for a run that this actor submits now. */
export function tokenIdOf({ tables }: CellState, actorName: string): string {
  const rows = tables.tokens.rows.get(actorName);
  return rows?.length === 1 ? rows[0]!.id : '';
}

/**
 * Returns a digest that two runs share only if the same token, node owner or trigger started them.
 * A fork's run, and one whose token is unknown, has a digest of its own.
 */
export function submitterOf(state: CellState, run: RunRecord): string {
  const { startedBy, tokenId, spec } = run;
  const home = originOf(state, run.number);
  const isWebhook = startedBy === 'webhook' && spec.trigger?.kind === 'webhook';
  // The name of a node's owner contains `@`, which the name of a token cannot.
  const isKnown = tokenId !== '' || startedBy === '' || startedBy.includes('@') || isWebhook;
  // Each task of a file has its own trigger, and one caller's jobs share that file's processes.
  const isJob =
    spec.trigger?.kind === 'manual' && startedBy !== '' && isTaskModule(spec.modules[0]!);
  const hasher = new Hasher()
    .text(startedBy)
    .text(tokenId)
    .text(isJob ? '' : (spec.trigger?.name ?? ''));
  // Anybody can submit a spec that names a trigger.
  const scope = trustScopeOf(spec);
  if (scope !== undefined) hasher.text('trusted').text(scope);
  // Names are unique only within one cell. The runs of a trigger have a home cell of their own.
  if (tokenId === '' || isWebhook) hasher.text(home.cell);
  if (!isKnown || isForkBuild(spec)) hasher.number(home.number).text(run.requestKey);
  return hasher.hex();
}
