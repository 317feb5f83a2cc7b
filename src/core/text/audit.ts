/** Describes the entries of the audit log in sentences, for the command line and the web UI. */
import { runTitle } from './run-title.ts';

/** The fields of an entry that its sentence uses. A stored entry may have only the first three. */
export interface AuditFacts {
  readonly action: string;
  readonly target: string;
  /** The node that received the request. */
  readonly node: string;
  readonly name?: string;
  readonly command?: string;
  readonly wait?: string;
  readonly reason?: string;
}

/**
 * In `object`, `{target}` stands for what was changed, `{node}` for the node that received the
 * request, and `{wait}` for the module or event that was answered.
 */
type Phrase = readonly [verb: string, pastTense: string, object: string];

const phrases = {
  'blobs.delete': ['delete', 'deleted', 'blob {target} from {node}'],
  'blobs.gc': ['delete', 'deleted', 'unused blobs through {node}'],
  'blobs.pin': ['pin', 'pinned', 'blob {target} on {node}'],
  'blobs.unpin': ['unpin', 'unpinned', 'blob {target} on {node}'],
  'blobs.verify': ['verify', 'verified', 'blob {target} on {node}'],
  'caches.remove': ['delete', 'deleted', 'dependency caches'],
  'cluster.backup': ['download', 'downloaded', 'a backup from {node}'],
  'cluster.fence-timeout.put': ['set', 'set', 'the fence timeout'],
  'cluster.gc': ['delete', 'deleted', 'unused blobs on all nodes'],
  'cluster.recover': ['recover', 'recovered', 'the cluster on {node}'],
  'cluster.vouch': [
    'recover',
    'recovered',
    'the cluster on {node}, with the other nodes confirmed off',
  ],
  'key.rotate': ['rotate', 'rotated', 'the cluster key'],
  'node.join': ['move', 'moved', 'node {node} to another cluster'],
  'node.stop': ['stop', 'stopped', 'node {node}'],
  'nodes.drain': ['drain', 'drained', 'node {target}'],
  'nodes.remove': ['remove', 'removed', 'node {target}'],
  'nodes.undrain': ['undrain', 'undrained', 'node {target}'],
  'nodes.vouch': ['confirm', 'confirmed', 'that node {target} is off'],
  'nodes.wake': ['send', 'sent', 'a wake-up packet to node {target}'],
  'queue.pause': ['pause', 'paused', 'the queue'],
  'queue.placement.put': ['set', 'set', 'the placement policy'],
  'queue.resume': ['resume', 'resumed', 'the queue'],
  'queue.tasks.cancel': ['cancel', 'cancelled', 'the waiting jobs of task {target}'],
  'queue.tasks.pause': ['pause', 'paused', 'task {target}'],
  'queue.tasks.resume': ['resume', 'resumed', 'task {target}'],
  'receivers.add': ['save', 'saved', 'receiver {target}'],
  'receivers.delete': ['remove', 'removed', 'receiver {target}'],
  'receivers.test': ['test', 'tested', 'receiver {target}'],
  'retention.put': ['set', 'set', 'the retention of runs'],
  'runs.approve': ['approve', 'approved', '{wait} of {target}'],
  'runs.cancel': ['cancel', 'cancelled', '{target}'],
  'runs.delete': ['delete', 'deleted', '{target}'],
  'runs.keep': ['keep', 'kept', '{target}'],
  'runs.pause': ['pause', 'paused', '{target}'],
  'runs.reject': ['reject', 'rejected', '{wait} of {target}'],
  'runs.release': ['release', 'released', '{target}'],
  'runs.rerun': ['start', 'started', '{target} as a rerun'],
  'runs.resume': ['resume', 'resumed', '{target}'],
  'runs.signal': ['send', 'sent', '{wait} to {target}'],
  'runs.submit': ['start', 'started', '{target}'],
  'secrets.limit': ['change', 'changed', 'which triggers may use secret {target}'],
  'secrets.remove': ['remove', 'removed', 'secret {target}'],
  'secrets.set': ['set', 'set', 'secret {target}'],
  'tables.delete': ['delete', 'deleted', 'table row {target}'],
  'tables.put': ['write', 'wrote', 'table row {target}'],
  'tokens.create': ['create', 'created', 'token {target}'],
  'tokens.revoke': ['revoke', 'revoked', 'token {target}'],
  'triggers.add': ['save', 'saved', 'trigger {target}'],
  'triggers.backfill': ['start', 'started', 'a backfill of trigger {target}'],
  'triggers.cancelBackfill': ['cancel', 'cancelled', 'the backfill of trigger {target}'],
  'triggers.dismiss': ['dismiss', 'dismissed', 'the problems of trigger {target}'],
  'triggers.pause': ['pause', 'paused', 'trigger {target}'],
  'triggers.remove': ['remove', 'removed', 'trigger {target}'],
  'triggers.resume': ['resume', 'resumed', 'trigger {target}'],
  'workers.register': ['register', 'registered', 'HTTP worker {target}'],
  'workers.remove': ['remove', 'removed', 'HTTP worker {target}'],
} as const satisfies Record<string, Phrase>;

export type AuditAction = keyof typeof phrases;

export function isAuditAction(action: string): action is AuditAction {
  return Object.hasOwn(phrases, action);
}

/** Ends an action that has not succeeded, or not yet. */
const STAGE = /\.(started|failed)$/;
const RUN_ID = /^([a-z0-9]+)-[0-9a-f]{32}$/;

/** Returns the short ID of the run that an entry is about, if there is one. */
export function auditedRun({ action, target }: AuditFacts): string | undefined {
  return action.startsWith('runs.') ? RUN_ID.exec(target)?.[1] : undefined;
}

/** Returns what follows the name of the user, such as `paused run ad5d (sales): disk swap`. */
export function auditSentence(entry: AuditFacts): string {
  return auditSentenceParts(entry).join('');
}

/** Splits the sentence around its target, so that the target can become a link. */
export function auditSentenceParts(
  entry: AuditFacts,
): [before: string, target: string, after: string] {
  const stage = STAGE.exec(entry.action)?.[1];
  const [verb, pastTense, object] = phraseOf(entry);
  const predicate = stage === undefined ? pastTense : `${stage} to ${verb}`;
  const [before = '', after] = object.split('{target}').map((part) => filled(part, entry));
  const target = after === undefined ? '' : targetText(entry);
  const reason = entry.reason ? `: ${entry.reason}` : '';
  return [`${predicate} ${before}`, target, `${after ?? ''}${reason}`];
}

function phraseOf(entry: AuditFacts): Phrase {
  const action = entry.action.replace(STAGE, '');
  if (isAuditAction(action)) return phrases[action];
  // A newer node can record actions that this version does not know.
  return ['perform', 'performed', entry.target === '' ? action : `${action} on {target}`];
}

function filled(template: string, entry: AuditFacts): string {
  return template.replaceAll(/\{node\}|\{wait\}/g, (field) =>
    field === '{node}' ? entry.node : waitText(entry),
  );
}

function waitText({ action, wait }: AuditFacts): string {
  if (action === 'runs.signal') return wait === undefined ? 'an event' : `event ${wait}`;
  return wait === undefined ? 'a module' : `module ${wait}`;
}

function targetText(entry: AuditFacts): string {
  const { action, target, name } = entry;
  if (!action.startsWith('runs.')) return name ?? target;
  const run = `run ${auditedRun(entry) ?? target}`;
  return name === undefined ? run : `${run} (${runTitle({ ...entry, name })})`;
}
