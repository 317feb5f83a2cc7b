/**
 * Reports peer reachability to the Raft core. A closed connection is `down`. One redial then
 * decides whether the peer's process is `gone` (the connection is refused, or a new process
 * answers) or only unreachable.
 */
import type { MemberId, NodeId } from '../../core/lib/ids.ts';
import { nodeOfMember } from '../../core/lib/ids.ts';
import type { LinkState } from '../../core/raft/types.ts';
import type { NodeContext } from '../context.ts';
import { logMemberLost, logRedial } from './election-log.ts';
import type { Replica } from './replica.ts';

export class Links {
  readonly #context: NodeContext;
  readonly #replica: () => Replica | undefined;
  /** The last boot ID of each peer, used to detect restarts. */
  readonly #boots = new Map<NodeId, string>();
  readonly #redialing = new Set<NodeId>();
  /** The members of each peer that were last reported to the Raft core as `down` or `gone`. */
  readonly #missing = new Map<NodeId, readonly MemberId[]>();

  constructor(context: NodeContext, replica: () => Replica | undefined) {
    this.#context = context;
    this.#replica = replica;
  }

  up(peer: NodeId, bootId: string): void {
    const before = this.#boots.get(peer);
    this.#boots.set(peer, bootId);
    // A new boot ID means that the peer restarted and so is no longer a leader. Report the old
    // process as gone, even if no disconnect was seen.
    if (before !== undefined && before !== bootId) this.#report(peer, 'gone');
    this.#report(peer, 'up');
  }

  down(peer: NodeId): void {
    const isMember = this.#membersOf(peer).length > 0;
    if (isMember) logMemberLost(this.#context, peer);
    this.#report(peer, 'down');
    if (isMember) this.#dial(peer);
  }

  redial(member: MemberId): void {
    this.#dial(nodeOfMember(member));
  }

  #dial(peer: NodeId): void {
    if (this.#redialing.has(peer) || this.#context.stopped) return;
    this.#redialing.add(peer);
    this.#context.ports.transport.redial(peer, this.#boots.get(peer) ?? '', (outcome) => {
      this.#redialing.delete(peer);
      if (this.#context.stopped) return;
      logRedial(this.#context, peer, outcome);
      const state = outcome === 'connected' ? 'up' : outcome === 'unreachable' ? 'down' : 'gone';
      this.#report(peer, state);
      // A connection established during the redial takes precedence over the redial's result.
      const connected = outcome === 'rebooted' || this.#context.ports.transport.isConnected(peer);
      if (connected && state !== 'up') this.#report(peer, 'up');
    });
  }

  /**
   * Reports a peer's link state to the Raft core. This includes members that were reported
   * unreachable and have since left the configuration, because they may be added again.
   */
  #report(peer: NodeId, state: LinkState): void {
    const replica = this.#replica();
    const missing = this.#missing.get(peer) ?? [];
    const members = [...new Set([...missing, ...this.#membersOf(peer)])];
    for (const member of members) replica?.link(member, state);
    if (state === 'up') this.#missing.delete(peer);
    else if (members.length > 0) this.#missing.set(peer, members);
  }

  #membersOf(peer: NodeId): MemberId[] {
    const config = this.#replica()?.config;
    if (config === undefined) return [];
    const members = new Set([...config.voters, ...config.outgoing, ...config.standbys]);
    return [...members].filter((member) => nodeOfMember(member) === peer);
  }
}
