/**
 * Checks file replication (S24):
 * - When a result is committed, its outputs are on the required number of synced disks. The checker
 *   derives that number independently from the submitted spec.
 * - Every node that the log names as a holder has the files.
 * - Before a run succeeds, a holder is confirmed for all files reused from earlier results.
 * - No module starts without its input files and code.
 *
 * @invariant S24 A result's files are on as many synced disks as required. No module starts without
 *   its files and code. Large values and short logs survive packing, takeovers and merges.
 */
import type { CommandOf } from '../../../src/core/cell/spec/commands.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../src/core/cell/state/state.ts';
import type {
  CellEvent,
  FilesRef,
  ModuleSpec,
  ResultItem,
  RunSpec,
} from '../../../src/core/cell/spec/types.ts';
import { beginsAs } from '../../../src/core/cell/spec/sentences.ts';
import type { CellId, Cid, NodeId } from '../../../src/core/lib/ids.ts';
import { decodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { BlobDisk } from '../../ports/blob-store.ts';
import { isCorruptBlob } from '../../workload/files.ts';
import type { Ledger } from '../../ledger.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import { firstThatApplies } from '../exemptions.ts';
import { Receivers } from './receivers.ts';

interface Holding {
  /** Whether the holder stores a copy for another node. Such copies may expire. */
  readonly isCopy: boolean;
  /** Whether the same report was checked before, and the run no longer prevents an eviction. */
  readonly isOutdated?: boolean;
}

export class CopyChecker implements Checker {
  readonly #report: Report;
  readonly #receivers: Receivers;
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  /** Submitted specs by cell and run, kept here because a finished run drops its spec. */
  readonly #specs = new Map<string, RunSpec>();
  /** The copies that `holders` commands have reported, each with the time of its report. */
  readonly #reported = new Set<string>();
  /** Counts of committed results with files, and of results rejected for having too few copies. */
  committed = 0;
  sentBack = 0;
  /**
   * Total number of nodes that committed results listed as unable to store a copy of their files.
   */
  unable = 0;
  /**
   * Modules that reuse files of an earlier result and have no confirmed holder yet, by cell and
   * run.
   */
  readonly #unseen = new Map<string, Map<number, { readonly isEffectful: boolean }>>();
  /** Number of modules that reused the files of an earlier result. */
  takenOver = 0;
  /** Number of modules that were rebuilt. */
  invalidated = 0;

  constructor(
    report: Report,
    nodeOf: (id: NodeId) => NodeView | undefined,
    ledger?: Ledger,
    receivers = new Receivers(),
  ) {
    this.#receivers = receivers;
    this.#report = report;
    this.#nodeOf = nodeOf;
    if (ledger !== undefined)
      ledger.onMissingInput = ({ name, runId, node }, { cid, what }, exemption) =>
        report(
          'S24',
          `${name} of run ${runId} started on ${node} without ${what} (${cid})`,
          exemption,
        );
  }

  applied({ node, cell, command, reply, events, first, inherited }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (inherited !== undefined) {
      for (const { number, spec, summary, unconfirmed } of inherited) {
        if (!summary) this.#specs.set(`${cell} ${number}`, spec);
        const unseen = new Map(Array.from(unconfirmed, (at) => [at, { isEffectful: false }]));
        this.#unseen.set(`${cell} ${number}`, unseen);
      }
      return;
    }
    for (const event of events) {
      const spec = event.type === 'runSubmitted' ? state.runs.get(event.run)?.spec : undefined;
      if (event.type === 'runSubmitted' && spec !== undefined)
        this.#specs.set(`${cell} ${event.run}`, spec);
      if (event.type === 'module') this.#tookOver(state, cell, event);
      if (
        event.type === 'module' &&
        command?.type === 'invalidate' &&
        (event.phase === 'ready' || event.phase === 'waiting') &&
        beginsAs(event.note, 'rebuilding')
      )
        this.invalidated += 1;
    }
    if (command?.type === 'results' && reply?.type === 'results') {
      for (const [position, item] of command.items.entries()) {
        if (reply.verdicts[position] === 'needCopies') this.sentBack += 1;
        const spec = this.#specs.get(`${cell} ${item.run}`);
        if (reply.verdicts[position] === 'accepted' && item.outcome.ok && spec !== undefined)
          this.#committed(
            state,
            spec,
            item,
            state.runs.get(item.run)?.modules[item.module]?.template ?? item.module,
          );
      }
    }
    if (command?.type === 'holders') this.#holdersChanged(state, cell, command);
    for (const event of events) {
      if (event.type !== 'runFinal') continue;
      const key = `${cell} ${event.run}`;
      const unseen = event.phase === 'succeeded' ? this.#unseen.get(key) : undefined;
      for (const [module, { isEffectful }] of unseen ?? [])
        if (!this.#isReceived(state.runs.get(event.run), module))
          this.#report(
            'S24',
            `run ${event.run} succeeded, but no node confirmed that it has the files that module ${module} reused`,
            isEffectful ? 'reused-effect' : undefined,
          );
      this.#unseen.delete(key);
      this.#specs.delete(key);
    }
  }

  #holdersChanged(state: CellState, cell: CellId, { now, items }: CommandOf<'holders'>): void {
    for (const { run: number, module, generation, node: holder, on } of items) {
      const run = state.runs.get(number);
      if (!on || run === undefined) continue;
      const record = run.modules[module];
      if (record?.generation !== generation || record.outcome?.files === undefined) continue;
      const key = `${cell} ${now} ${number} ${module} ${generation} ${holder}`;
      const isOutdated = this.#reported.has(key) && isRunFinal(run.phase);
      this.#reported.add(key);
      const name = `module ${module} of run ${number}`;
      if (!this.#isReceived(run, module))
        this.#holds(holder, Object.values(record.outcome.files), name, {
          isCopy: true,
          isOutdated,
        });
      this.#unseen.get(`${cell} ${number}`)?.delete(module);
    }
  }

  /** Whether the files of a module are outside the cluster, so that no node needs to have them. */
  #isReceived(run: RunRecord | undefined, index: number): boolean {
    const module = run?.modules[index];
    if (run?.streams !== true || module?.outcome?.files === undefined) return false;
    return Object.values(module.outcome.files).every(({ cid }) =>
      this.#receivers.hasResult(run, module, cid),
    );
  }

  /** Tracks reused files. */
  #tookOver(
    state: CellState,
    cell: CellId,
    { run, module, phase }: Extract<CellEvent, { type: 'module' }>,
  ): void {
    const key = `${cell} ${run}`;
    const unseen = this.#unseen.get(key) ?? new Map();
    unseen.delete(module);
    const record = state.runs.get(run)?.modules[module];
    if (
      phase !== 'succeeded' ||
      record === undefined ||
      record.reusedFrom === 0 ||
      record.outcome?.files === undefined
    )
      return;
    const isEffectful = this.#specs.get(key)?.modules[record.template]?.effectful !== false;
    if (!isEffectful) this.takenOver += 1;
    this.#unseen.set(key, unseen.set(module, { isEffectful }));
  }

  #committed(
    state: CellState,
    spec: RunSpec,
    { run, module, outcome, holders = [], unable = [] }: ResultItem,
    template: number,
  ): void {
    const wanted = copiesOf(spec, template, holders[0]);
    if (wanted === 0 || outcome.files === undefined) return;
    this.committed += 1;
    this.unable += unable.length;
    const name = `module ${module} of run ${run}`;
    const present = [...new Set(holders)].filter((holder) => state.sessionOfNode.has(holder));
    const able = [...state.sessions.values()].filter(
      ({ nodeId }) => present.includes(nodeId) || !unable.includes(nodeId),
    ).length;
    if (present.length < Math.min(wanted, able))
      this.#report(
        'S24',
        `${name} was recorded with ${present.length} copies of its outputs although ${Math.min(wanted, able)} were possible`,
      );
    // The first holder is the node that ran the module.
    for (const [position, holder] of holders.entries())
      this.#holds(holder, Object.values(outcome.files), name, { isCopy: position > 0 });
  }

  /** Reports a violation if `holder` lacks any of these files. */
  #holds(
    holder: NodeId,
    refs: readonly FilesRef[],
    name: string,
    { isCopy, isOutdated = false }: Holding,
  ): void {
    const shelf = this.#nodeOf(holder)?.blobs;
    const lacking = refs.flatMap((ref) => (shelf === undefined ? ref.cid : lackingOf(shelf, ref)));
    for (const cid of lacking)
      this.#report(
        'S24',
        `${name}: ${holder} is recorded as a holder but does not have ${cid}`,
        firstThatApplies({
          'damaged-copy': shelf?.harmed.has(cid) === true,
          'expired-copy': isCopy && shelf?.expired.has(cid) === true,
          'resent-holder': isOutdated,
        }),
      );
  }
}

/** Returns the missing blobs of a file or tree. */
function lackingOf(shelf: BlobDisk, { cid, kind }: FilesRef): Cid[] {
  if (isMissing(shelf, cid)) return [cid];
  // The files of a tree that a fault has damaged are not looked at.
  if (kind !== 'tree' || shelf.harmed.has(cid)) return [];
  const files = decodeTree(shelf.whole.get(cid)!.bytes).map((file) => file.cid);
  return files.filter((file) => isMissing(shelf, file));
}

/** Whether the blob would survive a power loss now, or an injected fault has damaged it. */
export function hasDurably(shelf: BlobDisk, cid: Cid): boolean {
  return shelf.harmed.has(cid) || !isMissing(shelf, cid);
}

/** Whether the blob would be missing or corrupt after a power loss now. */
export function isMissing(shelf: BlobDisk, cid: Cid): boolean {
  const whole = shelf.whole.get(cid);
  return whole === undefined || whole.loose === true || isCorruptBlob(shelf, cid);
}

/**
 * Returns the required number of copies: two for final artifacts and for outputs of effectful
 * modules, otherwise one. A run may ask for one copy of its final artifacts, or of those that are
 * made on its client's machine without a share.
 */
function copiesOf(spec: RunSpec, index: number, maker: NodeId | undefined): number {
  const { modules, oneCopy, isReaderLocal, readerNode } = spec;
  const { files, effectful, requires } = modules[index]!;
  const outputs = files?.outputs ?? [];
  if (outputs.length === 0) return 0;
  const isInput = (other: ModuleSpec, name: string): boolean =>
    other.files?.inputs.some(
      (input) => !('param' in input) && input.module === index && input.output === name,
    ) === true;
  const isList = ({ foreach }: ModuleSpec, name: string): boolean =>
    foreach?.source.type === 'files' &&
    foreach.source.module === index &&
    foreach.source.output === name;
  const isTaken = (name: string): boolean =>
    modules.some((other) => isInput(other, name) || isList(other, name));
  const usesShare = Object.keys(requires.tools).some((tool) => tool.startsWith('share:'));
  const isLocal = isReaderLocal === true && maker === readerNode && !usesShare;
  return effectful || (oneCopy !== true && !isLocal && !outputs.every(({ name }) => isTaken(name)))
    ? 2
    : 1;
}
