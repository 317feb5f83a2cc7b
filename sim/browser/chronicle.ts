/**
 * Describes a simulated cluster in a few sentences for readers who do not know the protocol. The
 * timeline (sim/timeline) is the detailed counterpart and uses protocol terms.
 */
import { moduleName, specOf } from '../../src/core/cell/state/accessors.ts';
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import { nodeOfMember, type CellId, type NodeId, type RunNumber } from '../../src/core/lib/ids.ts';
import type { Config } from '../../src/core/raft/types.ts';
import type { Applied, NodeView } from '../checkers/checker.ts';
import type { Cluster } from '../cluster.ts';
import { TakeoverWatcher } from '../own-pipeline/takeovers.ts';
import type { SimNode } from '../sim-node.ts';
import { describePaths, type NamedPath } from '../timeline/names.ts';
import type { Action } from './story.ts';
import type { SimEventKind } from './view.ts';
import { shownReason } from '../../src/core/cell/spec/sentences.ts';

/** Longer lists of names are shortened to "a, b and N more". */
const NAMES_MAX = 3;
/** Leaderless periods shorter than this are not mentioned. */
const GAP_MS_MIN = 100;

/** The kind `run` is the start or the end of a run. */
type Tell = (kind: SimEventKind | 'run', text: string) => void;

export class Chronicle {
  readonly #cluster: Cluster;
  readonly #tell: Tell;
  /** The cell and term of each node that considers itself leader, by node name. */
  /** The request key of each run that has begun or ended, by its ID. */
  readonly #requestKeys = new Map<string, string>();
  readonly #leading = new Map<string, { readonly cell: CellId; readonly term: number }>();
  /** Virtual time in ms at which the last leader was lost. Undefined while there is a leader. */
  #leaderlessSince: number | undefined;
  /** Name of the node that last claimed each module, by run and module. */
  readonly #holders = new Map<string, string>();
  /** The cells that have had a leader. */
  readonly #cells = new Set<CellId>();
  #voters = '';

  constructor(cluster: Cluster, tell: Tell) {
    this.#cluster = cluster;
    this.#tell = tell;
  }

  /** Starts observing the cluster, which must have formed. */
  start(): void {
    const cluster = this.#cluster;
    for (const { name, replica } of cluster.nodes) {
      if (replica?.raft.role !== 'leader') continue;
      this.#leading.set(name, { cell: replica.cell, term: replica.raft.term });
      this.#cells.add(replica.cell);
    }
    const leader = cluster.leader()?.replica;
    this.#voters = this.#votersOf(leader?.config);
    for (const { claims } of leader?.state.sessions.values() ?? [])
      for (const { run, index, nodeId } of claims.values())
        this.#holders.set(`${run.number} ${index}`, this.#nameOf(nodeId));
    cluster.checkers.watch({
      stepped: (node) => this.#stepped(node),
      applied: (applied) => this.#applied(applied),
      crashed: ({ name }) => this.#lost(name),
      dropping: ({ name }) => this.#lost(name),
    });
    new TakeoverWatcher(cluster, ({ kind, text }) =>
      this.#tell(kind === 'waiting' ? 'work' : 'leader', `${text}.`),
    ).start();
  }

  // ── User actions ───────────────────────────────────────────────────────────────────────────────

  /**
   * Performs a user action and reports what it changed. For example, killing a node that is already
   * down is not reported.
   */
  did(action: Action, perform: () => void): void {
    const { nodes } = this.#cluster;
    const states = nodes.map(({ state }) => state);
    const cuts = this.#cuts();
    perform();
    const changed = nodes.filter(({ state }, at) => state !== states[at]);
    for (const { name, state } of changed) if (state !== 'up') this.#lost(name);
    switch (action.type) {
      case 'submit':
        if (this.#cluster.leader() === undefined)
          this.#tell(
            'work',
            `There is no leader to accept ${action.work}. The client retries until there is one.`,
          );
        return;
      case 'slow':
        return;
      case 'cut':
      case 'cutOneWay':
      case 'heal':
        return this.#pathsChanged(cuts);
      default:
        if (changed.length > 0)
          this.#tell(
            ...machinesText(action.type, this.#listed(changed, 'All'), changed.length === 1),
          );
    }
  }

  #cuts(): NamedPath[] {
    const { network, nodes } = this.#cluster;
    return network.hosts.flatMap((from) =>
      network.hosts
        .filter((to) => network.isCut(from, to))
        .map((to): NamedPath => [nodes[from.index]!.name, nodes[to.index]!.name]),
    );
  }

  #pathsChanged(before: readonly NamedPath[]): void {
    const cuts = this.#cuts();
    if (cuts.length === before.length) return;
    if (cuts.length === 0)
      this.#tell('heal', 'The network is healed: all nodes can reach each other.');
    else
      this.#tell(
        cuts.length > before.length ? 'fault' : 'heal',
        `The network is partitioned: ${describePaths(cuts)}.`,
      );
  }

  // ── Leadership ─────────────────────────────────────────────────────────────────────────────────

  #stepped({ name, replica }: NodeView): void {
    if (replica === undefined) return;
    const { cell, raft } = replica;
    const { role, term, config } = raft;
    const led = this.#leading.get(name);
    if (role === 'leader') {
      if (led?.term === term && led.cell === cell) return;
      this.#leading.set(name, { cell, term });
      const others = [...this.#leading].filter(([, other]) => other.cell !== cell);
      const { now } = this.#cluster.kernel;
      const gapMs = now - (this.#leaderlessSince ?? now);
      this.#leaderlessSince = undefined;
      // A takeover has its own sentence.
      if (this.#cells.has(cell))
        this.#tell(
          'leader',
          `${name} is elected leader${gapMs < GAP_MS_MIN ? '' : ` after ${seconds(gapMs)} without a leader`}.`,
        );
      this.#cells.add(cell);
      if (others.length > 0)
        this.#tell(
          'leader',
          `${listed([...others.map(([other]) => other), name])} each lead a side of their own until the sides merge.`,
        );
    } else if (led !== undefined) {
      this.#lost(name);
      this.#tell(
        'leader',
        config.voters.includes(replica.self)
          ? `${name} steps down as leader because it reaches too few nodes.`
          : `${name} hands the leadership over.`,
      );
    }
  }

  /**
   * Stops counting a node as leader, even if it is only paused and still considers itself leader.
   */
  #lost(name: string): void {
    if (this.#leading.delete(name) && this.#leading.size === 0)
      this.#leaderlessSince = this.#cluster.kernel.now;
  }

  #votersOf(config: Config | undefined): string {
    const ids = new Set((config?.voters ?? []).map((member) => nodeOfMember(member)));
    return this.#listed(this.#cluster.nodes.filter(({ id }) => ids.has(id)));
  }

  // ── Runs ───────────────────────────────────────────────────────────────────────────────────────

  #applied({ node, entry, command, reply, events, first }: Applied): void {
    if (!first) return;
    if (entry.kind === 'config' && entry.config?.outgoing.length === 0) {
      const voters = this.#votersOf(entry.config);
      if (voters !== this.#voters)
        this.#tell('voters', `The cluster state is now kept on ${voters}.`);
      this.#voters = voters;
    }
    const runOf = (run: RunNumber): RunRecord | undefined => node.replica?.state.runs.get(run);
    const isLost =
      command?.type === 'sessionExpire' ||
      command?.type === 'sessionOpen' ||
      (command?.type === 'release' && command.reason === 'lost');
    /** Number of claims that each node lost, by node name. */
    const freed = new Map<string, number>();
    /** The names of the nodes that lost an effectful module. */
    const fenced = new Set<string>();
    for (const event of events) {
      if (event.type === 'runSubmitted') this.#begins(runOf(event.run));
      if (event.type === 'runFinal') this.#ends(runOf(event.run), node.name);
      if (event.type !== 'module') continue;
      const module = runOf(event.run)?.modules[event.module];
      const key = `${event.run} ${event.module}`;
      if (event.phase === 'claimed' && module !== undefined)
        this.#holders.set(key, this.#nameOf(module.nodeId));
      // A module also becomes ready again for a retry, or when its node releases it.
      const holder = this.#holders.get(key);
      if (event.phase !== 'ready' || !isLost || holder === undefined) continue;
      freed.set(holder, (freed.get(holder) ?? 0) + 1);
      if (module !== undefined && specOf(module).effectful) fenced.add(holder);
    }
    const hasDiverged = (node.replica?.state.lineage.divergedCells.size ?? 0) > 0;
    for (const [name, count] of freed)
      this.#tell(
        'work',
        `${name} ${command?.type === 'sessionOpen' ? 'has reconnected' : 'is not responding'}, so ${steps(count)} ${count === 1 ? 'is' : 'are'} requeued.${fenced.has(name) && !hasDiverged ? ` Effectful modules had to wait until ${name} could no longer be running them.` : ''}`,
      );
    if (command?.type !== 'results' || reply?.type !== 'results') return;
    for (const [at, { run, module }] of command.items.entries()) {
      const record = runOf(run)?.modules[module];
      if (reply.verdicts[at] === 'stale' && record !== undefined)
        this.#tell(
          'work',
          `A late result of ${moduleName(record)} is discarded because another node has taken over the module.`,
        );
    }
  }

  #begins(run: RunRecord | undefined): void {
    if (run === undefined) return;
    this.#requestKeys.set(run.runId, run.requestKey);
    this.#tell('run', `${run.spec.name} starts with ${steps(run.modules.length)}.`);
  }

  #ends(run: RunRecord | undefined, leader: string): void {
    if (run === undefined) return;
    this.#requestKeys.set(run.runId, run.requestKey);
    // Each side of a partition can have the run under an ID of its own.
    const records = [...this.#cluster.ledger.records()].filter(
      ({ runId }) => this.#requestKeys.get(runId) === run.requestKey,
    );
    const byModule = [...Map.groupBy(records, ({ name }) => name).values()];
    const repeated = byModule.filter(({ length }) => length > 1).length;
    const doubled = byModule.filter((all) => all.filter(({ ok }) => ok).length > 1).length;
    const side = this.#leading.size > 1 ? ` on the side of ${leader}` : '';
    const took = `${seconds(run.finishedAt - run.submittedAt)}${side}`;
    const twice = repeatsText(repeated, doubled, this.#leading.size > 1);
    this.#tell(
      'run',
      run.phase === 'succeeded'
        ? `${run.spec.name} succeeded after ${took}. ${twice}`
        : `${run.spec.name} ${run.phase === 'cancelled' ? 'was cancelled' : run.phase} after ${took}: ${shownReason(run.reason)}`,
    );
  }

  #listed(machines: readonly SimNode[], all = 'all'): string {
    const { length } = machines;
    return length > 2 && length === this.#cluster.nodes.length
      ? `${all} ${length} nodes`
      : listed(machines.map(({ name }) => name));
  }

  #nameOf(id: NodeId | ''): string {
    return this.#cluster.nodes.find((node) => node.id === id)?.name ?? id;
  }
}

function machinesText(
  what: 'kill' | 'power' | 'start' | 'pause' | 'sleep' | 'resume',
  who: string,
  isOne: boolean,
): Parameters<Tell> {
  switch (what) {
    case 'kill':
      return ['fault', `${who} ${isOne ? 'is' : 'are'} killed.`];
    case 'power':
      return ['fault', `${who} ${isOne ? 'loses' : 'lose'} power.`];
    case 'start':
      return ['heal', `${who} ${isOne ? 'restarts' : 'restart'}.`];
    case 'pause':
      return ['fault', `${who} ${isOne ? 'is' : 'are'} paused.`];
    case 'sleep':
      return ['fault', `${who} ${isOne ? 'is' : 'are'} suspended.`];
    case 'resume':
      return ['heal', `${who} ${isOne ? 'resumes' : 'resume'}.`];
  }
}

/** Formats names as `anser`, `anser and branta` or `anser, branta and 3 more`. */
function listed(names: readonly string[]): string {
  const shown =
    names.length > NAMES_MAX
      ? [...names.slice(0, NAMES_MAX - 1), `${names.length - NAMES_MAX + 1} more`]
      : names;
  return shown.length < 2
    ? (shown[0] ?? 'none')
    : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

function steps(count: number): string {
  return count === 1 ? '1 module' : `${count} modules`;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

/** @param doubled How many of the repeated modules have run to their end more than once. */
function repeatsText(repeated: number, doubled: number, isSplit: boolean): string {
  if (doubled > 0) return `${steps(doubled)} ran twice.`;
  if (repeated > 0)
    return `${steps(repeated)} had to restart, and ${repeated === 1 ? 'was' : 'each was'} recorded once.`;
  return isSplit
    ? 'If the other side has it too, its modules run twice.'
    : 'No module had to run twice.';
}
