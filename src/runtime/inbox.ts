/** Decodes messages from other nodes and dispatches each to the component that handles it. */
import type { CellId, NodeId } from '../core/lib/ids.ts';
import { isSkeinError, type SkeinError } from '../errors.ts';
import type { Channel } from '../ports/transport.ts';
import { decodeBlob, type BlobMessage, type ShareMessage } from '../protocol/blobs/blob-codec.ts';
import { decodeBulk } from '../protocol/bulk-codec.ts';
import type { LeaderHint, WorkMessage } from '../protocol/messages.ts';
import { decodeRaft, withNodes } from '../protocol/raft-codec.ts';
import type { Blobs } from './blobs/blobs.ts';
import type { Caches } from './caches/caches.ts';
import type { CellHost } from './cell-host.ts';
import type { Gateway } from './client/gateway.ts';
import type { WatchClient, WatchServer } from './client/events/watch.ts';
import type { Beacons } from './cluster/beacons.ts';
import type { Roster } from './cluster/roster.ts';
import type { MergeClient } from './cluster/merge-client.ts';
import type { Leaver } from './cluster/leaver.ts';
import type { StateDigests } from './comparison/digest.ts';
import type { DiskReports } from './disk-usage/disk-reports.ts';
import type { ClusterImages } from './images/cluster-images.ts';
import type { ForkWatch } from './forks/fork-watch.ts';
import type { NodeContext } from './context.ts';
import type { Logs } from './logs/logs.ts';
import type { PinClient } from './pins/pin-client.ts';
import type { ProgressBoard } from './progress/board.ts';
import type { ToolSearches } from './worker/tool-searches.ts';
import type { Worker } from './worker/worker.ts';
import type { Elastic } from '../features/elastic/runtime/elastic.ts';
import { answerPoll } from './fencing/voter-poll.ts';
import { CheckedWork } from './rpc/checked-work.ts';

export interface InboxParts {
  readonly blobs: Blobs;
  readonly caches: Caches;
  readonly beacons: Beacons;
  readonly digests: StateDigests;
  readonly elastic: Elastic;
  readonly mergeClient: MergeClient;
  readonly forks: ForkWatch;
  readonly gateway: Gateway;
  readonly host: CellHost;
  readonly diskReports: DiskReports;
  readonly images: ClusterImages;
  readonly leaver: Leaver;
  readonly answerLeave: (from: NodeId, request: Extract<WorkMessage, { type: 'leave' }>) => void;
  readonly logs: Logs;
  readonly pins: PinClient;
  readonly receiveShare: (from: NodeId, message: ShareMessage) => void;
  readonly progress: ProgressBoard;
  readonly roster: Roster;
  readonly toolSearches: ToolSearches;
  readonly watches: WatchClient;
  readonly watchServer: WatchServer;
  readonly worker: Worker;
  /** Makes this node leave its cell for the merge target. */
  readonly closed: (target: CellId) => void;
  /** Returns the cell that this node works for; '' while it is searching. */
  readonly cell: () => CellId | '';
  /** Returns the leader hint to send in reply to requests that only the leader can handle. */
  readonly hint: () => LeaderHint;
}

type ToLeader = Extract<
  WorkMessage,
  { type: 'sessionOpen' | 'keepalive' | 'decline' | 'started' | 'results' | 'checkpoint' | 'pin' }
>;

export class Inbox {
  readonly #context: NodeContext;
  readonly #parts: InboxParts;
  readonly #work: CheckedWork;

  constructor(context: NodeContext, parts: InboxParts) {
    this.#context = context;
    this.#parts = parts;
    this.#work = new CheckedWork(context, {
      handle: (from, message) => this.work(from, message),
      renew: (from, keepalive) => {
        const { leader, cell } = parts.host;
        if (keepalive.cell === cell) leader?.renewLease(from, keepalive);
      },
      malformed: (from, error) => this.#dropped(from, 'work', error),
    });
  }

  /** Handles a frame. A malformed frame is logged and dropped; it never crashes the node. */
  receive(from: NodeId, channel: Channel, bytes: Uint8Array): void {
    try {
      switch (channel) {
        case 'raft':
          this.#parts.host.raft(from, withNodes(decodeRaft(bytes), from, this.#context.self));
          return;
        case 'work':
          this.#work.receive(from, bytes);
          return;
        case 'bulk':
          this.#parts.host.bulk(from, decodeBulk(bytes));
          return;
        case 'blob':
          this.#context.mesh.used(from);
          this.blob(from, decodeBlob(bytes));
      }
    } catch (error) {
      if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
      this.#dropped(from, channel, error);
    }
  }

  peerDown(peer: NodeId): void {
    this.#work.peerDown(peer);
  }

  #dropped(from: NodeId, channel: Channel, error: SkeinError): void {
    this.#context.note(
      'warn',
      'frame-dropped',
      `dropped a malformed message from ${this.#context.nameOf(from)} on the ${channel} channel: ${error.message}`,
      { from, channel },
    );
  }

  blob(from: NodeId, message: BlobMessage): void {
    const { blobs, caches, images, logs } = this.#parts;
    switch (message.type) {
      case 'readLog':
      case 'logPiece':
        return logs.receive(from, message);
      case 'findCaches':
      case 'dropCaches':
      case 'caches':
        return caches.receive(from, message);
      case 'findImage':
      case 'pullImage':
      case 'saveImage':
      case 'imagePending':
      case 'imageReport':
      case 'imageDone':
        return images.receive(from, message);
      case 'askDisk':
      case 'diskPending':
      case 'diskReport':
        return this.#parts.diskReports.receive(from, message);
      case 'askShare':
      case 'sharePending':
      case 'shareAnswer':
      case 'shareFailed':
        return this.#parts.receiveShare(from, message);
      default:
        blobs.receive(from, message);
    }
  }

  work(from: NodeId, message: WorkMessage): void {
    const parts = this.#parts;
    switch (message.type) {
      case 'beacon':
        parts.beacons.receive(from, message.beacon, 'direct');
        return;
      case 'roster':
        parts.roster.answer(from, message);
        return;
      case 'rosterReply':
        parts.roster.receive(from, message);
        return;
      case 'findTools':
        parts.worker.anticipateTools(message.tools);
        return parts.toolSearches.answer(from, message);
      case 'foundTools':
        return parts.toolSearches.receive(from, message);
      case 'sessionOpen':
      case 'keepalive':
      case 'decline':
      case 'started':
      case 'results':
      case 'checkpoint':
      case 'pin':
        this.#toLeader(from, message);
        return;
      case 'backlog':
      case 'wake':
        parts.elastic.receive(message);
        return;
      case 'cellClosed':
        if (message.cell === parts.cell() && parts.host.replica === undefined)
          parts.closed(message.target);
        return;
      case 'pollVoter':
        return answerPoll(this.#context, parts.host, from, message);
      case 'termHistory':
        return parts.forks.receive(from, message);
      case 'askDigest':
        return parts.digests.receive(from, message);
      case 'stateDigest':
        return parts.host.leader?.duties.named.comparison.receive(from, message);
      case 'messagePart':
        return; // `CheckedWork` has joined the parts.
      case 'pinReply':
        parts.pins.receive(from, message);
        return;
      case 'sessionReply':
      case 'keepaliveReply':
      case 'runSpec':
      case 'assign':
      case 'stop':
      case 'recall':
      case 'resultsReply':
      case 'voterReport':
        parts.worker.receive(from, message);
        return;
      case 'forward':
      case 'read':
        this.#ofClient(from, message);
        return;
      case 'forwardReply':
        if (!parts.mergeClient.answered(from, message)) parts.gateway.answered(from, message);
        return;
      case 'readReply':
        parts.gateway.answered(from, message);
        return;
      case 'leave':
        parts.answerLeave(from, message);
        return;
      case 'leaveReply':
        parts.leaver.receive(from, message);
        return;
      case 'progress': {
        const { leader, replica } = parts.host;
        parts.progress.receive(leader && replica?.state, from, message);
        return;
      }
      case 'watch':
        parts.watchServer.receive(from, message);
        return;
      case 'watchEvents':
        parts.watches.receive(from, message);
    }
  }

  /**
   * Handles a forwarded client request, rejecting it if this node does not work for the request's
   * cell.
   */
  #ofClient(from: NodeId, message: Extract<WorkMessage, { type: 'forward' | 'read' }>): void {
    const { gateway, cell, hint } = this.#parts;
    if (message.cell === cell()) {
      if (message.type === 'forward') gateway.desk.forwarded(from, message);
      else gateway.desk.asked(from, message);
      return;
    }
    const { id } = message;
    if (message.type === 'forward')
      this.#context.sendWork(from, { type: 'forwardReply', id, reply: null, hint: hint() });
    else
      this.#context.sendWork(from, {
        type: 'readReply',
        id,
        index: 0,
        code: 'NO_LEADER',
        message: '',
        part: 0,
        parts: 1,
        bytes: new Uint8Array(0),
        hint: hint(),
      });
  }

  /**
   * Handles a worker's message for the leader. If this node is not the leader, requests that expect
   * a reply get a leader hint.
   */
  #toLeader(from: NodeId, message: ToLeader): void {
    const { leader, cell } = this.#parts.host;
    if (leader !== undefined && message.cell === cell) {
      leader.receive(from, message);
      return;
    }
    const hint = this.#parts.hint();
    if (message.type === 'sessionOpen')
      this.#context.sendWork(from, {
        type: 'sessionReply',
        id: message.id,
        session: 0,
        error: '',
        hint,
        level: 0,
        version: '',
      });
    if (message.type === 'results')
      this.#context.sendWork(from, {
        type: 'resultsReply',
        id: message.id,
        verdicts: [],
        nodes: [],
        hint,
      });
  }
}
