/**
 * Manages the cell's protocol level, which limits what the log may contain. The leader raises it
 * once all members support a higher level, and it never falls. See src/protocol/DESIGN.md.
 */
import { nodeOfMember, type MemberId, type NodeId } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';

export class CellLevel {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  /** Since when all members have supported a level above the cell's. */
  #ableSince: number | undefined;
  #raising = false;
  /** Nodes for which a warning about their old version has been logged. */
  readonly #told = new Set<NodeId>();

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
  }

  /**
   * Raises the level once all members have supported the new one for a while. Until then, a node
   * can still be downgraded.
   * @returns Whether the level is being raised. No member may be added meanwhile, because it might
   * be too old.
   */
  look(members: Iterable<MemberId>): boolean {
    if (this.#raising) return true;
    const { timing, init } = this.#context;
    const level = this.#understoodByAll(members);
    const now = this.#context.now();
    if (level <= this.#replica.state.level) this.#ableSince = undefined;
    else this.#ableSince ??= now;
    if (this.#ableSince === undefined || now - this.#ableSince < timing.voterDeadMs) return false;
    this.#raising = true;
    this.#replica.propose({ type: 'level', now: this.#replica.stamp(), level }, (answer) => {
      this.#raising = false;
      this.#ableSince = undefined;
      if (answer?.reply.type === 'ok')
        this.#context.note(
          'info',
          'level-raised',
          `all members support protocol level ${level}; the Raft log can no longer be read by versions before Skein ${init.version}`,
          { level },
        );
    });
    return true;
  }

  #understoodByAll(members: Iterable<MemberId>): number {
    const { self, ports } = this.#context;
    let { level } = this.#context;
    for (const member of members) {
      const node = nodeOfMember(member);
      if (node !== self) level = Math.min(level, ports.transport.levelOf(node));
    }
    return level;
  }

  /**
   * Whether the node's version is new enough to store the log. Returns true for a disconnected
   * node.
   * @param version The node's software version, if known.
   */
  isUnderstoodBy(node: NodeId, version = ''): boolean {
    const { self, ports, init } = this.#context;
    if (
      node === self ||
      !ports.transport.isConnected(node) ||
      ports.transport.levelOf(node) >= this.#replica.state.level
    ) {
      this.#told.delete(node);
      return true;
    }
    if (!this.#told.has(node)) {
      this.#told.add(node);
      const name = this.#replica.state.nodeNames.get(node) ?? node;
      this.#context.note(
        'warn',
        'node-too-old',
        `${name} runs an older Skein${version === '' ? '' : ` (${version})`} than the cluster: it runs modules, but cannot vote or store the log. Upgrade it to Skein ${init.version}`,
        { node },
      );
    }
    return false;
  }
}
