/** Decides whose slots a run uses, for even shares and for the slot limits of tokens. */
import type { Actor } from '../../../../records/access.ts';
import type { RunRecord, Writable } from '../state.ts';
import type { TriggerKind } from '../../../../records/automation/trigger.ts';

type Starter = Pick<RunRecord, 'startedBy' | 'tokenId' | 'slotsMax'> & {
  readonly spec: { readonly trigger?: { readonly name: string; readonly kind: TriggerKind } };
};

interface User {
  readonly kind: 'token' | 'owner' | 'trigger' | 'anonymous';
  readonly name: string;
}

/**
 * Returns the user of a run: a token, a login name on any node, or a trigger that fires by itself.
 * All other runs belong to one anonymous user.
 */
export function describeUser({ startedBy, slotsMax, spec: { trigger } }: Starter): User {
  if (slotsMax > 0) return { kind: 'token', name: startedBy };
  const isWebhook = startedBy === 'webhook' && trigger?.kind === 'webhook';
  if (startedBy === '' || isWebhook)
    return trigger ? { kind: 'trigger', name: trigger.name } : { kind: 'anonymous', name: '' };
  // The owner of a node is `USER@NODE`, and the name of a token cannot contain `@`.
  const at = startedBy.lastIndexOf('@');
  if (at === -1) return { kind: 'token', name: startedBy };
  return { kind: 'owner', name: startedBy.slice(0, at) };
}

/** Returns the value of `RunRecord.user`. Two tokens of one name do not share a slot limit. */
export function userOf(run: Starter): string {
  if (run.slotsMax > 0) return `capped ${run.tokenId}`;
  const { kind, name } = describeUser(run);
  return name === '' ? '' : `${kind} ${name}`;
}

/** Returns the user that a job will have if this actor starts it with the trigger `name`. */
export function userOfCaller(by: Actor | undefined, name: string): string {
  const { tokenId = '', slots: slotsMax = 0 } = by?.cap ?? {};
  const spec = { trigger: { name, kind: 'manual' } } as const;
  return userOf({ startedBy: by?.name ?? '', tokenId, slotsMax, spec });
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
