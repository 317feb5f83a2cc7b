/**
 * Decides when a node with an old log may lead or take over. Either raises the log's level, after
 * which only a backup leads back. A voter or standby that still ran a refused release would then
 * continue by itself, and the cluster would split. See ../DESIGN.md.
 */
import { nodeOfMember, type CellId, type NodeId, type Term } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeContext } from '../../runtime/context.ts';
import { baseStalledMs } from '../../runtime/init.ts';
import { knownNodes, type KnownNodes } from '../../runtime/member/known-nodes.ts';
import type { Replica } from '../../runtime/member/replica.ts';
import type { PreviousLog } from '../../runtime/storage/previous-log.ts';
import type { Recovered } from '../../runtime/storage/recover.ts';
import { FROZEN_LEVEL } from './frozen-reducer.ts';
import { isOldLog } from './old-data.ts';

const NAMES_SHOWN_MAX = 3;

export interface UpgradeGateHooks {
  replica(): Replica | undefined;
  /** The log from before a merge, if the node may have to continue from it. */
  previous(): PreviousLog | undefined;
  readPreviousLog(): Recovered;
}

export class UpgradeGate {
  readonly #context: NodeContext;
  readonly #hooks: UpgradeGateHooks;
  /** The time of the first check. No peer can connect while the node is still reading its log. */
  #listeningSince: number | undefined;
  /** The replica that is being kept from standing for election. */
  #held: Replica | undefined;
  /** The term in which this node has proposed to end the old log. */
  #raisedIn: Term | undefined;
  /** Since when another node has been leading the old log. */
  #followedSince: number | undefined;
  #known: { readonly log: string; readonly nodes: KnownNodes } | undefined;
  #previous: { readonly cell: CellId; readonly isOld: boolean } | undefined;

  constructor(context: NodeContext, hooks: UpgradeGateHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /** Whether this node must not take over, because a node that could lead its old log is refused. */
  get forbidsTakeover(): boolean {
    return this.#refusedNodes().length > 0;
  }

  /** Why `forbidsTakeover` holds, as in "Skein is too old on tower", or '' if it does not. */
  get cause(): string {
    const refused = this.#refusedNodes();
    return refused.length === 0 ? '' : this.#causeOf(refused);
  }

  /** Returns the error for a request to take over while that is forbidden. */
  refusal(): SkeinError {
    return new SkeinError('REQUEST_INVALID', this.#describe(this.#refusedNodes()), { hint: '' });
  }

  /** Call this before a replica starts, and at each tick. */
  check(): void {
    const replica = this.#hooks.replica();
    const refused = this.#refusedNodes();
    this.#report(refused, replica);
    const isHeld = refused.length > 0 || this.#awaitsMembers(replica);
    if (isHeld) replica?.stepDown('the upgrade waits');
    else if (this.#held === replica) replica?.resume();
    this.#held = isHeld ? replica : undefined;
  }

  /** Call this instead of starting the leader, if an elected replica has not changed over yet. */
  elected(replica: Replica): void {
    const { term } = replica.raft;
    if (this.#raisedIn === term) return;
    this.#raisedIn = term;
    // Raft is in the middle of a step, and the hold may have lapsed during a long turn.
    this.#context.defer(() => {
      this.check();
      replica.propose({ type: 'level', now: replica.stamp(), level: FROZEN_LEVEL });
    });
  }

  /**
   * Whether a member may be running a refused release, but has had no time to connect. Without this
   * wait, a single voter would raise the level in its first moment.
   */
  #awaitsMembers(replica: Replica | undefined): boolean {
    const context = this.#context;
    this.#listeningSince ??= context.now();
    if (context.now() - this.#listeningSince >= baseStalledMs(context.timing)) return false;
    return this.#otherMembers(replica).some((node) => !context.isConnected(node));
  }

  #refusedNodes(): NodeId[] {
    const refused = this.#context.incompatiblePeers.list();
    if (refused.length === 0) return [];
    const members = new Set(this.#otherMembers(this.#hooks.replica()));
    const previous = this.#hooks.previous();
    const leadsTarget = (node: NodeId): boolean =>
      previous !== undefined && previous.targetNodes.includes(node) && this.#isOld(previous);
    return refused.filter((node) => members.has(node) || leadsTarget(node));
  }

  /** Returns the voters of an old log, and the standbys that may continue its runs by themselves. */
  #otherMembers(replica: Replica | undefined): NodeId[] {
    if (replica?.isOldToItsEnd !== true) return [];
    const { voters, outgoing, standbys } = replica.config;
    const { roaming } = this.#knownNodes(replica);
    const stationary = standbys.map(nodeOfMember).filter((node) => !roaming.has(node));
    return [...[...voters, ...outgoing].map(nodeOfMember), ...stationary].filter(
      (node) => node !== this.#context.self,
    );
  }

  #isOld({ cell }: PreviousLog): boolean {
    if (this.#previous?.cell !== cell)
      this.#previous = { cell, isOld: isOldLog(this.#hooks.readPreviousLog()) };
    return this.#previous.isOld;
  }

  #knownNodes(replica: Replica): KnownNodes {
    const log = `${replica.cell} ${replica.raft.lastIndex}`;
    if (this.#known?.log !== log) this.#known = { log, nodes: knownNodes(replica) };
    return this.#known.nodes;
  }

  #report(refused: readonly NodeId[], replica: Replica | undefined): void {
    const { troubles, timing } = this.#context;
    const now = this.#context.now();
    const isLed = replica?.oldLevel !== undefined && replica.raft.hasLiveLeader(now);
    this.#followedSince = isLed ? (this.#followedSince ?? now) : undefined;
    // A leader of the previous release raises the level by itself after `voterDeadMs`, if it can.
    const isStuck = now - (this.#followedSince ?? now) > 3 * timing.voterDeadMs;
    if (refused.length > 0) troubles.report('upgrade-waits', this.#describe(refused));
    else if (isStuck)
      troubles.report(
        'upgrade-waits',
        `the cluster is still at level ${replica!.oldLevel!}, because a voter or standby is offline or runs an older release than the leader: upgrade or remove that node`,
      );
    else troubles.clear('upgrade-waits');
  }

  #describe(refused: readonly NodeId[]): string {
    return `this node neither leads nor takes over, because ${this.#causeOf(refused)}: stop every old node, install Skein ${this.#context.init.version} on it, and start it again`;
  }

  #causeOf(refused: readonly NodeId[]): string {
    const replica = this.#hooks.replica();
    const known = replica && this.#knownNodes(replica).names;
    const names = refused.map((node) => known?.get(node) ?? this.#context.nameOf(node)).sort();
    const shown = [
      ...names.slice(0, NAMES_SHOWN_MAX),
      ...(names.length > NAMES_SHOWN_MAX ? ['others'] : []),
    ];
    return `Skein is too old on ${shown.join(', ')}`;
  }
}
