/**
 * Holds back a node whose cluster key was replaced, until it meets a member of its cell. Only nodes
 * with the same key can connect, so that shows that the key is not a mistake. Until then the node
 * sends beacons, but does not vote, lead, take over, or found or join a cell. Otherwise it would
 * continue the cluster's runs on its own, or carry them into another cluster.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { SkeinError } from '../../errors.ts';
import type { Beacon } from '../../protocol/messages.ts';
import type { NoteLevel } from '../../ports/observer.ts';
import type { NodePorts, NodeRuntimeInit } from '../init.ts';
import type { NodeConditions } from '../node-conditions.ts';

const KEY_WAIT_ADVICE =
  'give the other nodes the same key, restart this one with their key, or run `skein key accept` on it';

export interface OtherMembers {
  /** The other members that this node knows of. A node without a log knows of none. */
  readonly nodes: ReadonlySet<NodeId>;
  readonly cell: CellId;
  /** Some of their names in parentheses after a space, or ''. */
  readonly names: string;
}

interface Awaited extends OtherMembers {
  readonly reason: string;
}

interface Context {
  readonly init: NodeRuntimeInit;
  readonly ports: NodePorts;
  readonly troubles: NodeConditions;
  now(): number;
  note(level: NoteLevel, event: string, message: string): void;
}

export class KeyWait {
  readonly #context: Context;
  #awaited: Awaited | undefined;
  readonly #deferred: Array<() => void> = [];
  #endedAt: number | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  get isWaiting(): boolean {
    return this.#awaited !== undefined;
  }

  /** What the node is waiting for, as a clause; '' if it is not waiting. */
  get reason(): string {
    return this.#awaited?.reason ?? '';
  }

  /** When the wait ended, in monotonic ms; undefined if there was none, or it continues. */
  get endedAt(): number | undefined {
    return this.#endedAt;
  }

  /** Returns the error for a request that cannot be served during the wait. No leader has seen it. */
  refusal(): SkeinError {
    return new SkeinError('NO_QUORUM', `this node is ${this.reason}`, {
      hint: `To end the wait, ${KEY_WAIT_ADVICE}.`,
      unrecorded: true,
    });
  }

  /**
   * Decides whether to wait. Call this after the log is recovered, and before it is started.
   * @param others Returns undefined if the node has nobody to wait for.
   */
  start(others: () => OtherMembers | undefined): void {
    const { ports, init, troubles } = this.#context;
    if (ports.newKey === undefined || mutant(init, 'new-key-trusted')) return;
    const members = others();
    if (members === undefined) return ports.newKey.confirm();
    const reason = `waiting for a member with the same cluster key${members.names}, because its key was changed`;
    this.#awaited = { ...members, reason };
    troubles.report('key-unconfirmed', `the node is ${reason}; ${KEY_WAIT_ADVICE}`);
  }

  /** Calls back when the wait ends, or at once if the node is not waiting. */
  whenOver(callback: () => void): void {
    if (this.isWaiting) this.#deferred.push(callback);
    else callback();
  }

  beaconReceived(beacon: Beacon): void {
    if (this.#awaited === undefined) return;
    if (isOfMember(beacon, this.#awaited) || mutant(this.#context.init, 'stranger-confirms-key'))
      this.#end(`${beacon.name} has the same cluster key`);
  }

  tick(): void {
    if (this.isWaiting && this.#context.ports.newKey?.isAccepted() === true)
      this.#end('the cluster key was accepted');
  }

  #end(why: string): void {
    this.#awaited = undefined;
    this.#endedAt = this.#context.now();
    this.#context.ports.newKey?.confirm();
    this.#context.troubles.clear('key-unconfirmed');
    this.#context.note('info', 'key-confirmed', `${why}, so this node is no longer waiting`);
    for (const callback of this.#deferred.splice(0)) callback();
  }
}

/**
 * The members may have changed while this node was off, so any node that stores the log of the cell
 * or of a successor counts too. Only such a node reports a term.
 */
function isOfMember({ node, cell }: Beacon, awaited: Awaited): boolean {
  if (awaited.nodes.has(node)) return true;
  if (cell === null || cell.term === 0) return false;
  return [cell, ...(cell.former ?? [])].some(({ id }) => id === awaited.cell);
}
