/**
 * The part of this node in a cell: its log and state when it is a member, the leader's duties while it leads. Decides
 * nothing about which cell to be in; that is the runtime's.
 */
import type { CellId, LogIndex, MemberId, NodeId } from '../core/lib/ids.ts';
import { isMemberOf, nodeOfMember } from '../core/lib/ids.ts';
import type { CellState } from '../core/cell/state/state.ts';
import type { Succession } from '../core/cell/successor.ts';
import type { CellEvent } from '../core/cell/spec/types.ts';
import { mutant } from '../core/lib/mutants.ts';
import type { Config, Entry } from '../core/raft/types.ts';
import { isSkeinError } from '../errors.ts';
import { encodeCommand } from '../protocol/command-codec.ts';
import type { BulkMessage, Contact, LeaderHint } from '../protocol/messages.ts';
import type { RaftEnvelope } from '../protocol/raft-codec.ts';
import { CellDisk, hex } from './cell-disk.ts';
import type { NodeContext } from './context.ts';
import { run, wait, type Flow } from './flow.ts';
import { Autopilot, type AutopilotHooks } from './leader/autopilot.ts';
import { DiskWatch } from './member/disk-watch.ts';
import { Leader, type LeaderHooks } from './leader/leader.ts';
import { Links } from './member/links.ts';
import { RaftMail } from './member/raft-mail.ts';
import { Replica } from './member/replica.ts';
import { makeSuccessor } from './member/succession.ts';
import { restoreImage } from './member/snapshot-image.ts';
import { SnapshotReceiver, SnapshotSender } from './member/snapshot-transfer.ts';
import { newestConfig } from './storage/inspect.ts';
import type { PreviousLog } from './storage/previous-log.ts';
import type { Damage, Recovered } from './storage/recover.ts';

const QUIET_POLL_MS = 10;

export interface CellHostHooks extends Pick<LeaderHooks, 'requests' | 'inventory'>, AutopilotHooks {
  applied(index: LogIndex, events: readonly CellEvent[]): void;
  /** The state came as a whole, from the disk or from a leader, without the events that made it. */
  replaced(state: CellState): void;
  role(): void;
  /** This node founded the cell. */
  adopted(cell: CellId): void;
  /** This node continues as `cell`, from the log of `before`. */
  succeeded(cell: CellId, before: CellId): void;
  /** Is this the cell that the node works for? Only that one's log may be created here. */
  worksFor(cell: CellId): boolean;
}

export class CellHost {
  readonly #context: NodeContext;
  readonly #hooks: CellHostHooks;
  readonly #disk: CellDisk;
  readonly #watch: DiskWatch;
  readonly #links: Links;
  #replica: Replica | undefined;
  #leader: Leader | undefined;
  #autopilot: Autopilot | undefined;
  #sender: SnapshotSender | undefined;
  #receiver: SnapshotReceiver | undefined;
  /** Files are being written or removed, which have to be whole before anything else happens on this disk. */
  #task: 'mending' | 'founding' | 'joining' | 'renewing' | 'succeeding' | 'releasing' | undefined;
  /** The replica whose log is being synced so that the previous log can be removed. */
  #syncing: Replica | undefined;
  #leaderHeardAt = -Infinity;

  constructor(context: NodeContext, hooks: CellHostHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#disk = new CellDisk(context);
    this.#watch = new DiskWatch(context);
    this.#links = new Links(context, () => this.#replica);
  }

  get cell(): CellId | '' {
    return this.#disk.cell;
  }

  get replica(): Replica | undefined {
    return this.#replica;
  }

  get leader(): Leader | undefined {
    return this.#leader;
  }

  get autopilot(): Autopilot | undefined {
    return this.#autopilot;
  }

  get damaged(): Damage | undefined {
    return this.#disk.damaged;
  }

  /** In a sentence: what is damaged, what can be read, what to do. '' = nothing is. */
  get trouble(): string {
    return this.#disk.trouble;
  }

  /**
   * Were runs accepted in the log on this disk, as far as it says? Also those count that are not known to be committed:
   * after a restart without a majority that is all of them.
   */
  get holdsRuns(): boolean {
    if (mutant(this.#context.init, 'damage-forgotten'))
      return this.#replica?.state.established === true;
    return this.#replica?.holdsRuns ?? this.#disk.keepsRuns;
  }

  get busy(): boolean {
    return this.#task !== undefined;
  }

  /** The files of a new cell are being written: it will be adopted in a moment. */
  get founding(): boolean {
    return this.#task === 'founding';
  }

  /** '' while this disk may not hold a log. */
  get member(): MemberId | '' {
    return this.#disk.member;
  }

  /** What the node's session says: undefined until the disk has its id, so that no session is opened too early. */
  get memberToOffer(): MemberId | '' | undefined {
    const { member } = this;
    return member === '' && this.#context.init.vote && this.damaged === undefined
      ? undefined
      : member;
  }

  /** Something that this disk has to answer for cannot be written for lack of room. */
  get waitsForRoom(): boolean {
    return this.#disk.waitsForRoom || this.#replica?.waitsForRoom === true;
  }

  /** In the latest configuration, as voter or standby. */
  get isMember(): boolean {
    const { member } = this;
    const config = this.#replica?.config;
    return (
      config !== undefined &&
      member !== '' &&
      [...config.voters, ...config.outgoing, ...config.standbys].includes(member)
    );
  }

  /**
   * The previous log, for as long as the current one cannot replace it. This disk became a new member after its old cell had
   * been imported, so a log whose configuration names that member contains the import.
   */
  get previous(): PreviousLog | undefined {
    return this.isMember ? undefined : this.#disk.previous;
  }

  /** The previous log, if this node can continue from it. A damaged current log with runs is never overwritten. */
  get restorable(): PreviousLog | undefined {
    const isDamaged = this.damaged !== undefined && this.#disk.keepsRuns;
    return this.#context.init.vote && !isDamaged ? this.previous : undefined;
  }

  hearsLeader(): boolean {
    return this.#replica?.raft.hearsLeader(this.#context.now()) ?? false;
  }

  /** How long ago this member last heard a leader, itself included. */
  get leaderSilentMs(): number {
    return this.#context.now() - this.#leaderHeardAt;
  }

  // ── Start and end ──────────────────────────────────────────────────────────────────────────────────────────────

  /** @throws SkeinError LOG_NEWER, DISK_FAILED: then nothing was changed. */
  recover(): void {
    const recovered = this.#disk.recover();
    if (recovered !== undefined) this.#open(recovered);
  }

  start(): void {
    run(this.#start());
  }

  *#start(): Flow {
    this.#task = 'mending';
    yield* this.#disk.mend();
    this.#task = undefined;
    this.#replica?.start();
    // The last process ended while it was restoring the previous log, or changing to another target.
    const isAbandoned = this.cell !== '' && (this.restorable?.target ?? this.cell) !== this.cell;
    if (this.#disk.isBlank || isAbandoned) this.renewStorage(() => {});
  }

  stop(): void {
    this.#dismiss();
    this.#sender?.stop();
    this.#replica?.stop();
  }

  #open(recovered: Recovered): void {
    const { cell, member } = this.#disk;
    if (cell === '' || member === '') return;
    const mail = new RaftMail(this.#context, cell, member, () => replica.raft);
    const log = this.#disk.openLog(recovered);
    let replica: Replica;
    try {
      replica = new Replica({
        context: this.#context,
        self: member,
        cell,
        log,
        recovered,
        hooks: {
          send: (to, message) => mail.send(to, message),
          applied: (index, events) => {
            mail.committed(index, events);
            this.#applied(index, events);
          },
          replaced: (state) => this.#hooks.replaced(state),
          role: (role) => this.#role(role),
          redial: (peer) => this.#links.redial(peer),
          sendSnapshot: (to) => this.#sender?.send(to),
          alarm: (bad, reason) => this.#autopilot?.alarm(bad, reason),
        },
      });
    } catch (error) {
      if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
      this.#disk.condemn({ file: 'snapshot', offset: 0, reason: error.message }, true);
      return;
    }
    this.#replica = replica;
    this.#hooks.replaced(replica.state);
    this.#sender = new SnapshotSender(this.#context, replica);
    this.#receiver = new SnapshotReceiver(this.#context, cell, member);
  }

  /** Founds a cell with this node as its only voter, unless it has one. */
  found(): void {
    if (this.busy || this.#replica !== undefined || this.member === '') return;
    run(this.#found(this.member));
  }

  /**
   * Writes Genesis, then starts as if recovered from it. The identity names the cell only when its log is there: one without a
   * log has lost it.
   */
  *#found(self: MemberId): Flow {
    this.#task = 'founding';
    const { random, clock } = this.#context.ports;
    const cell = hex(random.bytes(16)) as CellId;
    const config: Config = { voters: [self], outgoing: [], standbys: [], removed: [] };
    const now = clock.wall();
    const data = encodeCommand({
      type: 'genesis',
      cellId: cell,
      clusterName: this.#context.init.clusterName,
      createdAt: now,
      founder: this.#context.self,
    });
    const genesis: Entry = { index: 1, term: 1, kind: 'genesis', config, data };
    const entries = [genesis, ...this.#firstLevel(now)];
    const log = this.#disk.openLog(this.#disk.readLog());
    yield* wait((done) => log.persist({ hard: { term: 1, votedFor: self }, entries }, done));
    yield* this.#disk.joinCell(cell);
    if (this.#context.stopped) return;
    this.#task = undefined;
    this.#context.note(
      'info',
      'cell-founded',
      `nobody answered: founded cell ${cell.slice(0, 8)}`,
      { cell },
    );
    this.#open(this.#disk.readLog());
    this.#hooks.adopted(cell);
    this.#replica?.start();
  }

  /** Where no older node is, there is nobody to wait for: the first run already has all that this version knows. */
  #firstLevel(now: number): Entry[] {
    const { level, ports } = this.#context;
    const { transport } = ports;
    if (level === 0 || transport.peers().some((peer) => transport.levelOf(peer) < level)) return [];
    const data = encodeCommand({ type: 'level', now, level });
    return [{ index: 2, term: 1, kind: 'command', data }];
  }

  /** Has this node the second of two copies of the log, and no vote? */
  get isSecondOfTwo(): boolean {
    const replica = this.#replica;
    if (replica === undefined) return false;
    const { voters, outgoing, standbys } = replica.config;
    return voters.length === 1 && outgoing.length === 0 && standbys.includes(replica.self);
  }

  /**
   * Goes on as a cell of its own with what is here, since nobody leads the old one any more.
   * @param yields leaves the runs alone that the others may go on with.
   */
  succeed(yields: boolean): void {
    const replica = this.#replica;
    if (!this.busy && replica !== undefined && !replica.leads) run(this.#succeed(replica, yields));
  }

  *#succeed(replica: Replica, yields: boolean): Flow {
    this.#task = 'succeeding';
    const { self, cell: before, config, state } = replica;
    const absent = nodesThatCouldLead(config, state);
    absent.delete(this.#context.self);
    yield* this.#close(replica);
    const cellId = hex(this.#context.ports.random.bytes(16)) as CellId;
    const recovered = this.#disk.readLog();
    const log = this.#disk.openLog(recovered);
    const succession: Succession = {
      cellId,
      agreed: replica.commitMark.index,
      absent: [...absent],
      yields,
      level: this.#context.level,
    };
    yield* makeSuccessor(this.#context, log, recovered, self, () => succession);
    yield* this.#disk.joinCell(cellId);
    log.stop();
    yield* this.#untilQuiet(log);
    const names = Array.from(absent, (node) => state.nodeNames.get(node) ?? node.slice(-8));
    this.#continueAs(
      cellId,
      before,
      `nobody leads cell ${before.slice(0, 8)} any more: ${names.join(', ')} out of reach; this node ${yields ? 'takes new runs' : 'goes on with all runs'}, as cell ${cellId.slice(0, 8)}`,
    );
  }

  /**
   * Continues as a new cell from the previous log, because the cell that this node was joining is gone. A partial copy of that
   * cell's log is dropped: it ends before this node became a member, so nothing in it was promised to be here.
   * @param yields whether to leave the unfinished runs to that cell.
   * @param targetNodes the nodes that could still lead that cell.
   */
  restore(yields: boolean, targetNodes: readonly NodeId[]): void {
    const previous = this.restorable;
    if (!this.busy && previous !== undefined)
      run(this.#restore({ ...previous, targetNodes }, yields));
  }

  *#restore(previous: PreviousLog, yields: boolean): Flow {
    const { self, level, ports } = this.#context;
    const { cell: before, agreed, target, targetNodes } = previous;
    this.#task = 'succeeding';
    const recovered = this.#disk.readPreviousLog();
    const config = newestConfig(recovered);
    if (recovered.damage !== undefined || config === undefined) {
      this.#context.note(
        'error',
        'previous-log-damaged',
        `The log that this node kept of cell ${before.slice(0, 8)} is damaged (${recovered.damage?.reason ?? 'its files are missing'}), so the node cannot continue from it. Bring back a node of cell ${target.slice(0, 8)}, which has its runs`,
      );
      this.#disk.ignorePrevious();
      this.#task = undefined;
      return;
    }
    if (this.#replica !== undefined) yield* this.#close(this.#replica);
    yield* this.#disk.renew();
    // The previous log stays until the new one is durable, so a crash at any step only repeats this.
    const cellId = hex(ports.random.bytes(16)) as CellId;
    yield* this.#disk.joinCell(cellId);
    const log = this.#disk.openLog(this.#disk.readLog());
    yield* makeSuccessor(this.#context, log, recovered, this.member as MemberId, (state) => ({
      cellId,
      agreed,
      absent: [...nodesThatCouldLead(config, state)].filter((node) => node !== self),
      yields,
      level,
      mergedInto: { cell: target, absent: targetNodes },
    }));
    log.stop();
    yield* this.#untilQuiet(log);
    this.#continueAs(
      cellId,
      before,
      `cell ${target.slice(0, 8)} became unreachable before this node had received its log; this node ${yields ? 'takes new runs' : 'continues all runs'} from its previous log, as cell ${cellId.slice(0, 8)}`,
    );
  }

  #continueAs(cell: CellId, before: CellId, message: string): void {
    if (this.#context.stopped) return;
    this.#task = undefined;
    this.#context.note('warn', 'cell-succeeded', message, { cell, before });
    this.#open(this.#disk.readLog());
    this.#hooks.succeeded(cell, before);
    this.#replica?.start();
  }

  /** Removes the previous log. The caller knows that enough other disks hold its runs. */
  releasePrevious(): void {
    if (!this.busy && this.#disk.previous !== undefined) run(this.#release());
  }

  *#release(): Flow {
    this.#task = 'releasing';
    yield* this.#disk.removePrevious();
    this.#task = undefined;
  }

  #releaseWhenSynced(replica: Replica): void {
    if (this.#disk.previous === undefined || this.#syncing === replica) return;
    if (!this.isMember && !mutant(this.#context.init, 'previous-log-released-early')) return;
    this.#syncing = replica;
    replica.whenSynced(() => {
      this.#syncing = undefined;
      if (this.#replica === replica && !this.#context.stopped) this.releasePrevious();
    });
  }

  /** Nothing of the log is open any more, nor on its way to the disk. */
  *#close(replica: Replica): Flow {
    this.stop();
    this.#replica = undefined;
    this.#sender = undefined;
    this.#receiver = undefined;
    yield* this.#untilQuiet(replica);
  }

  /** A write that is still under way would bring a removed file back to life, and a removal would be done twice. */
  *#untilQuiet(log: { readonly quiet: boolean }): Flow {
    while (!log.quiet) yield* wait((next) => this.#context.after(QUIET_POLL_MS, next));
  }

  /** The first word of a leader that wants this node to hold the log has come. */
  *#join(cell: CellId): Flow {
    if (this.busy || this.member === '' || !this.#hooks.worksFor(cell)) return;
    this.#task = 'joining';
    yield* this.#disk.joinCell(cell);
    if (this.#context.stopped) return;
    this.#task = undefined;
    if (!this.#hooks.worksFor(cell)) return;
    this.#open(this.#disk.readLog());
    this.#replica?.start();
  }

  /**
   * Drops the log of the present cell, if there is one, with all its files: this disk is a new, empty member from now
   * on. Only for a log that nobody can miss (PROTOCOL §1): its cell lives without it, or never accepted a run. While files
   * are being written for another reason nothing happens, and whoever asked will ask again.
   * @param previous if given, the current log is kept as the previous one, unless an earlier log is still kept in its place.
   */
  renewStorage(done: () => void, previous?: PreviousLog): void {
    if (!this.busy) run(this.#renew(done, previous));
  }

  *#renew(done: () => void, previous: PreviousLog | undefined): Flow {
    this.#task = 'renewing';
    const isKept = this.previous !== undefined;
    if (this.#replica === undefined) this.stop();
    else yield* this.#close(this.#replica);
    if (previous !== undefined)
      yield* isKept ? this.#disk.updatePrevious(previous) : this.#disk.keepAsPrevious(previous);
    yield* this.#disk.renew();
    if (this.#context.stopped) return;
    this.#task = undefined;
    done();
  }

  // ── Messages ───────────────────────────────────────────────────────────────────────────────────────────────────

  raft(from: NodeId, envelope: RaftEnvelope): void {
    const replica = this.#replica;
    if (!isMemberOf(envelope.from, from) || envelope.to !== (replica?.self ?? this.member)) return; // another disk of this node, or a liar
    if (replica === undefined) {
      if (envelope.message.type === 'append') run(this.#join(envelope.cell));
      return;
    }
    if (envelope.cell === replica.cell) replica.receive(envelope.from, envelope.message);
  }

  bulk(from: NodeId, message: BulkMessage): void {
    const replica = this.#replica;
    if (
      replica === undefined ||
      message.cell !== replica.cell ||
      message.to !== replica.self ||
      !isMemberOf(message.from, from)
    )
      return;
    if (message.type === 'snapshotReply') {
      this.#sender?.answered(message.from, message.index, message.next);
      return;
    }
    const arrived = this.#receiver?.receive(from, message, replica.appliedIndex);
    if (arrived === undefined) return;
    try {
      const state = restoreImage(arrived.sections, this.#context.init.mutants);
      replica.installSnapshot(message.from, message.term, arrived.meta, arrived.sections, state);
    } catch (error) {
      if (!isSkeinError(error, 'LOG_DAMAGED') && !isSkeinError(error, 'LOG_NEWER')) throw error;
      this.#context.note(
        'error',
        'snapshot-refused',
        `a snapshot from ${from} cannot be read: ${error.message}`,
        { from },
      );
    }
  }

  // ── Role ───────────────────────────────────────────────────────────────────────────────────────────────────────

  #role(role: string): void {
    if (role !== 'leader') this.#dismiss();
    this.#hooks.role();
  }

  #applied(index: LogIndex, events: readonly CellEvent[]): void {
    const replica = this.#replica!;
    this.#leader?.applied(index, events);
    if (
      this.#leader === undefined &&
      replica.leads &&
      replica.raft.termAt(index) === replica.raft.term
    )
      this.#lead(replica);
    this.#hooks.applied(index, events);
  }

  /** The Noop of this term is applied: what earlier leaders committed is known here now. */
  #lead(replica: Replica): void {
    this.#context.note(
      'info',
      'leader-elected',
      `leads cell ${replica.cell.slice(0, 8)} in term ${replica.raft.term}`,
      { term: replica.raft.term },
    );
    this.#leader = new Leader(this.#context, replica, {
      contacts: () => this.#contacts(),
      requests: this.#hooks.requests,
      inventory: this.#hooks.inventory,
      hint: () => this.#hint(),
    });
    this.#autopilot = new Autopilot(this.#context, replica, this.#leader, this.#hooks);
    this.#hooks.role();
  }

  #dismiss(): void {
    this.#leader?.stop();
    this.#autopilot?.stop();
    this.#leader = undefined;
    this.#autopilot = undefined;
  }

  #contacts(): Contact[] {
    const { transport } = this.#context.ports;
    const { voters, standbys } = this.#replica!.config;
    return [...voters, ...standbys].map((member) => {
      const node = nodeOfMember(member);
      return {
        node,
        addresses: (node === this.#context.self
          ? transport.addresses()
          : transport.addressesOf(node)
        ).slice(0, 16),
      };
    });
  }

  #hint(): LeaderHint {
    const { self, ports } = this.#context;
    const cell = this.#replica?.cell ?? '';
    if (this.#replica?.leads !== true) return { cell, node: '', addresses: [] };
    return { cell, node: self, addresses: ports.transport.addresses().slice(0, 16) };
  }

  // ── Links, time ────────────────────────────────────────────────────────────────────────────────────────────────

  peerUp(peer: NodeId, bootId: string): void {
    this.#links.up(peer, bootId);
    this.#leader?.peerUp(peer);
  }

  peerDown(peer: NodeId): void {
    this.#links.down(peer);
    this.#leader?.peerDown(peer);
  }

  /**
   * The leader of the cell has just committed a session of this node, which does not vote: so a majority without this disk
   * has everything that was ever accepted, and a damaged log is not needed any more.
   */
  heldByCell(): void {
    if (this.damaged === undefined || this.busy) return;
    this.#context.note(
      'warn',
      'storage-renewed',
      'the cell lives and has all that was in the damaged log: it is dropped, and this node joins as a new member',
    );
    this.renewStorage(() => {});
  }

  tick(): void {
    const replica = this.#replica;
    if (replica === undefined) return;
    if (this.hearsLeader()) this.#leaderHeardAt = this.#context.now();
    this.#watch.look(replica);
    this.#disk.keepReserve();
    this.#releaseWhenSynced(replica);
  }

  /** This node did not run for a while. That is over: it may stand for election again, after others had their chance. */
  resign(): void {
    this.#replica?.stepDown('did not run');
    if (!this.#watch.stalled) this.#replica?.resume();
  }
}

/** Members, and whoever has a disk that could become one. */
function nodesThatCouldLead(config: Config, { sessions }: CellState): Set<NodeId> {
  const { voters, outgoing, standbys } = config;
  const nodes = new Set([...voters, ...outgoing, ...standbys].map(nodeOfMember));
  for (const { member, nodeId } of sessions.values()) if (member !== '') nodes.add(nodeId);
  return nodes;
}
