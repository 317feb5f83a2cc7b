/**
 * Opens sessions for the nodes that request one. A node repeats its request until it gets a reply,
 * and all repeats share one log entry.
 */
import { nodeOfMember, type MemberId, type NodeId, type SessionId } from '../../../core/lib/ids.ts';
import { nodeCapabilities } from '../../../records/capabilities.ts';
import { atLevel } from '../../../records/level.ts';
import { isAwaited } from '../../../core/cell/rules/partitions/diverged-cells.ts';
import type { Command } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import type { LeaderHint, WorkMessage } from '../../../protocol/messages.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import type { NodeContext } from '../../context.ts';
import type { LeaderSessions, SoftSession } from './leader-sessions.ts';
import type { Replica } from '../../member/replica.ts';
import { withProbeFailures } from '../../../core/plan/explain/probe-failures.ts';

type SessionOpen = Extract<WorkMessage, { type: 'sessionOpen' }>;

/** A session whose log entry is not applied yet, with the IDs of the requests that wait for it. */
interface Opening {
  readonly bootId: string;
  readonly member: MemberId | '';
  readonly tools: Tools;
  readonly ids: number[];
}

type Tools = SessionOpen['capabilities']['tools'];

export interface SessionOpeningsInit {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly sessions: LeaderSessions;
  hint(): LeaderHint;
  /** Whether a suspend has yet to be noticed. The leader's lease may then only look valid. */
  hasJustWoken(): boolean;
  /** Returns the length of the lease that a reply grants, unless that is the profile's. */
  lease(): { readonly fenceMs?: number };
  /** Whether this session's expiry is being committed. */
  givenUp(session: SoftSession): boolean;
  /** Records that the node is alive, and its addresses. */
  heard(session: SoftSession, addresses: readonly string[]): void;
}

export class SessionOpenings {
  readonly #init: SessionOpeningsInit;
  readonly #opening = new Map<NodeId, Opening>();

  constructor(init: SessionOpeningsInit) {
    this.#init = init;
  }

  receive(from: NodeId, message: SessionOpen): void {
    const { replica } = this.#init;
    const { id, member } = message;
    if (this.#init.hasJustWoken()) return;
    if (member !== '' && nodeOfMember(member) !== from)
      this.#answer(from, id, 0, 'REQUEST_INVALID');
    else if (replica.evicted(member)) this.#answer(from, id, 0, 'MEMBER_REMOVED');
    else if (!this.#isOpen(from, message)) this.#open(from, message);
  }

  #isOpen(from: NodeId, { id, bootId, member, addresses, capabilities }: SessionOpen): boolean {
    const { replica, sessions } = this.#init;
    const present = sessions.ofNode(from);
    const record = present === undefined ? undefined : replica.state.sessions.get(present.id);
    if (
      present === undefined ||
      record === undefined ||
      record.bootId !== bootId ||
      record.member !== member ||
      // The session may predate a takeover. Only a new one records that the node has joined.
      isAwaited(replica.state, from) ||
      !isSame(record.capabilities.tools, capabilities.tools) ||
      (capabilities.gpuDevices !== undefined && omitsGpus(replica.state, present.id))
    )
      return false;
    // A reply extends the worker's lease. Send none if the leader's own lease has expired or the
    // session is being expired.
    if (!replica.mayPlan() || this.#init.givenUp(present)) return true;
    // The worker may have dropped claims that arrived before it knew its session ID. Forget that
    // they were sent, so that they are resent after the next keepalive.
    present.assigned.clear();
    this.#init.heard(present, addresses);
    this.#answer(from, id, present.id, '');
    return true;
  }

  #open(from: NodeId, message: SessionOpen): void {
    const { replica, sessions } = this.#init;
    const { id, member, bootId, name, capabilities, running, addresses } = message;
    const under = this.#opening.get(from);
    const { tools } = capabilities;
    if (
      under !== undefined &&
      under.bootId === bootId &&
      under.member === member &&
      isSame(under.tools, tools)
    ) {
      under.ids.push(id);
      return;
    }
    this.#alarm(from, name);
    const opening: Opening = { bootId, member, tools, ids: [id] };
    this.#opening.set(from, opening);
    const command: Command = {
      type: 'sessionOpen',
      now: replica.stamp(),
      node: from,
      member,
      bootId,
      name,
      capabilities: atLevel(
        nodeCapabilities,
        replica.state.level,
      )(withProbeFailures(capabilities, [])),
      running,
      write: new Hasher().text(from).text(bootId).number(id).hex(),
    };
    replica.propose(command, (result) => {
      if (this.#opening.get(from) === opening) this.#opening.delete(from);
      const reply = result?.reply;
      const opened = reply?.type === 'session' ? reply.session : 0;
      const session = sessions.get(opened);
      if (session !== undefined) this.#init.heard(session, addresses);
      for (const request of opening.ids)
        this.#answer(from, request, opened, reply?.type === 'error' ? reply.code : '');
    });
  }

  /**
   * Logs an error if the node opening a session was confirmed to be powered off. Its exclusive
   * modules may since have run on another node as well.
   */
  #alarm(from: NodeId, name: string): void {
    const { replica, context } = this.#init;
    for (const { vouched } of replica.state.lineage.divergedCells.values()) {
      const by = vouched.get(from);
      if (by !== undefined)
        context.note(
          'error',
          'vouched-node-alive',
          `${name} is running, although ${by} confirmed that it was off; check whether an exclusive module ran twice`,
          { node: from, by },
        );
    }
  }

  #answer(to: NodeId, id: number, session: SessionId, error: string): void {
    const { context, replica } = this.#init;
    context.sendWork(to, {
      type: 'sessionReply',
      id,
      session,
      error,
      hint: this.#init.hint(),
      level: replica.state.level,
      version: context.init.version,
      ...this.#init.lease(),
    });
  }
}

/** Whether a session was stored without GPU devices. A node that has some then needs a new one. */
export function omitsGpus({ sessions }: CellState, session: SessionId): boolean {
  return sessions.get(session)?.capabilities.gpuDevices === undefined;
}

/** Whether a node's tools are unchanged. Tools can be installed and removed while it runs. */
function isSame(a: Tools, b: Tools): boolean {
  return jsonText(a) === jsonText(b);
}
