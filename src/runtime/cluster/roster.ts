/**
 * Fetches the beacons of all nodes from a member. A node that joins a sparse mesh is not connected
 * to the others, and gossip would take minutes to bring their beacons.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import { encodeBeacon } from '../../protocol/bulk-codec.ts';
import { ROSTER_PAGE_MAX } from '../../protocol/limits.ts';
import type { CellSighting, WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { run, wait, type Flow } from '../flow.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { NODES_MAX, storesLog, type Beacons } from './beacons.ts';

type Request = Extract<WorkMessage, { type: 'roster' }>;
type Page = Extract<WorkMessage, { type: 'rosterReply' }>;

const POLICY = { resendMs: 2000, silenceMs: 6000 };
/**
 * The wait before missing beacons are fetched, for each node of the cell. Nodes that start together
 * receive each other's beacons through gossip within that time.
 */
const GRACE_MS_PER_NODE = 10;
/** The cell may count nodes of which no member has a beacon, so a fetch is not repeated sooner. */
const REFETCH_MS = 60_000;
const MEMBERS_TRIED_MAX = 3;

export class Roster extends PendingRequests<Page> {
  readonly #beacons: Beacons;
  /** The number of nodes with a session, as a member last reported it; 0 for a small cell. */
  cellSize = 0;
  #incompleteSince: number | undefined;
  #fetchedAt = -Infinity;
  /** The callbacks that wait for the fetch in progress; undefined if there is none. */
  #waiting: Array<() => void> | undefined;

  constructor(context: NodeContext, beacons: Beacons) {
    super(context, POLICY);
    this.#beacons = beacons;
  }

  /** Whether beacons are missing, and are being fetched or soon will be. */
  get isPending(): boolean {
    if (this.#waiting !== undefined) return true;
    const isIncomplete = this.#beacons.size + 1 < this.cellSize;
    return isIncomplete && this.context.now() - this.#fetchedAt >= REFETCH_MS;
  }

  /** Handles another node's view of the cell that this node is in, or may be about to join. */
  sighted({ leader, nodes = 0 }: CellSighting): void {
    if (leader !== '') this.cellSize = nodes;
  }

  tick(): void {
    const now = this.context.now();
    this.#incompleteSince = this.isPending ? (this.#incompleteSince ?? now) : undefined;
    const graceMs = GRACE_MS_PER_NODE * this.cellSize;
    if (this.#waiting === undefined && now - (this.#incompleteSince ?? Infinity) >= graceMs)
      this.complete(() => undefined);
  }

  /** Fetches the missing beacons now. If none is missing, `done` is called synchronously. */
  complete(done: () => void): void {
    if (!this.isPending) return done();
    if (this.#waiting !== undefined) return void this.#waiting.push(done);
    const waiting = (this.#waiting = [done]);
    run(this.#fetch(), {
      done: () => {
        this.#waiting = undefined;
        for (const callback of waiting) callback();
      },
    });
  }

  *#fetch(): Flow {
    const { ports } = this.context;
    const members = ports.transport
      .peers()
      .filter((peer) => storesLog(this.#beacons.node(peer)?.beacon.cell ?? null));
    const first = Math.floor(ports.random.float() * members.length);
    const order = [...members.slice(first), ...members.slice(0, first)];
    for (const member of order.slice(0, MEMBERS_TRIED_MAX)) {
      if (!(yield* this.#fetchFrom(member))) continue;
      this.#fetchedAt = this.context.now();
      if (this.#beacons.size + 1 >= this.cellSize) return;
    }
  }

  /** Returns whether the member sent all its pages. */
  *#fetchFrom(member: NodeId): Flow<boolean> {
    const beacons: Page['beacons'][number][] = [];
    for (let after = ''; ;) {
      const page = yield* wait<Page | undefined>((done) =>
        this.start({
          to: [member],
          send: (id) => this.context.sendWork(member, { type: 'roster', id, after }),
          done,
        }),
      );
      if (page === undefined) return false;
      beacons.push(...page.beacons);
      if (page.next <= after || beacons.length >= NODES_MAX) break;
      after = page.next;
    }
    // `Beacons` forgets nodes in the order in which it has seen them.
    for (const { beacon, ageMs } of beacons.sort((a, b) => b.ageMs - a.ageMs))
      this.#beacons.introduce(member, beacon, ageMs);
    return true;
  }

  /** Sends stale beacons too, because all nodes must derive the same interval from their number. */
  answer(to: NodeId, { id, after }: Request): void {
    const rest = [...this.#beacons.nodes()]
      .filter(({ beacon }) => beacon.node > after)
      .sort((a, b) => (a.beacon.node < b.beacon.node ? -1 : 1));
    const page = rest.slice(0, ROSTER_PAGE_MAX);
    const now = this.context.now();
    this.context.sendWork(to, {
      type: 'rosterReply',
      id,
      beacons: page.map(({ beacon, seenAt }) => ({
        beacon: encodeBeacon(beacon),
        ageMs: Math.round(now - seenAt),
      })),
      next: rest.length > page.length ? page.at(-1)!.beacon.node : '',
    });
  }
}
