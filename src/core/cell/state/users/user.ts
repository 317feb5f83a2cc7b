/** Decides whose slots a run uses, for even shares and for the slot limits of tokens. */
import type { Actor } from '../../../../records/access.ts';
import type { RunRecord, Writable } from '../state.ts';

type Starter = Pick<RunRecord, 'startedBy' | 'tokenId' | 'slotsMax' | 'spec'>;

/**
 * Returns the value of `RunRecord.user`. A user is a token, a login name on any node, or a trigger
 * that fires by itself. All other runs belong to one anonymous user.
 */
export function userOf({ startedBy, tokenId, slotsMax, spec: { trigger } }: Starter): string {
  if (slotsMax > 0) return `capped ${tokenId}`;
  const isWebhook = startedBy === 'webhook' && trigger?.kind === 'webhook';
  if (startedBy === '' || isWebhook) return trigger === undefined ? '' : `trigger ${trigger.name}`;
  // The owner of a node is `USER@NODE`, and the name of a token cannot contain `@`.
  const at = startedBy.lastIndexOf('@');
  return at === -1 ? `token ${startedBy}` : `owner ${startedBy.slice(0, at)}`;
}

/**
 * Records who starts a new run.
 * @param tokenId The ID of the actor's token, unless the actor names it.
 */
export function setStarter(run: Writable<RunRecord>, { name, cap }: Actor, tokenId: string): void {
  run.startedBy = name;
  run.tokenId = cap?.tokenId ?? tokenId;
  run.slotsMax = cap?.slots ?? 0;
  run.user = userOf(run);
}
