/**
 * S24: what a recorded result left was on as many synced disks at commit as it had to be, and whoever the log names as a
 * holder had it. How many that are is computed here once more, from the specification as it was submitted. Before a run
 * succeeds, somebody has had what it took over from earlier results. And no module begins without its files and its code.
 */
import type { CellState } from '../../src/core/cell/state/state.ts';
import type {
  CellEvent,
  FilesRef,
  ModuleSpec,
  ResultItem,
  RunSpec,
} from '../../src/core/cell/spec/types.ts';
import { beginsAs } from '../../src/core/cell/spec/sentences.ts';
import type { CellId, Cid, NodeId } from '../../src/core/lib/ids.ts';
import { decodeTree } from '../../src/protocol/tree-codec.ts';
import type { BlobShelf } from '../ports/blob-store.ts';
import { isWrong } from '../workload/files.ts';
import type { Ledger } from '../ledger.ts';
import type { Applied, Checker, NodeView, Report } from './checker.ts';

export class CopyChecker implements Checker {
  readonly #report: Report;
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  /** By cell and run: a run that ends forgets it. */
  readonly #specs = new Map<string, RunSpec>();
  /** Results with files, and those that were sent back. */
  committed = 0;
  sentBack = 0;
  /** Nodes that results named as unable. */
  unable = 0;
  /** By cell and run: modules with files of an earlier result, of which no holder was committed since. */
  readonly #unseen = new Map<string, Set<number>>();
  /** Modules with files of an earlier result. */
  takenOver = 0;
  /** Modules that ran again. */
  invalidated = 0;

  constructor(report: Report, nodeOf: (id: NodeId) => NodeView | undefined, ledger?: Ledger) {
    this.#report = report;
    this.#nodeOf = nodeOf;
    if (ledger !== undefined)
      ledger.onLacking = ({ name, runId, node }, { cid, what }) =>
        report('S24', `${name} of run ${runId} began on ${node} without ${what}, ${cid}`);
  }

  applied({ node, cell, command, reply, events, first, inherited }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (inherited !== undefined) {
      for (const { number, spec, summary, unconfirmed } of inherited) {
        if (!summary) this.#specs.set(`${cell} ${number}`, spec);
        this.#unseen.set(`${cell} ${number}`, new Set(unconfirmed));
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
    if (command?.type === 'holders') {
      for (const { run, module, generation, node: holder, on } of command.items) {
        const record = state.runs.get(run)?.modules[module];
        if (!on || record?.generation !== generation || record.outcome?.files === undefined)
          continue;
        this.#holds(
          holder,
          Object.values(record.outcome.files),
          `module ${module} of run ${run}`,
          true,
        );
        this.#unseen.get(`${cell} ${run}`)?.delete(module);
      }
    }
    for (const event of events) {
      if (event.type !== 'runFinal') continue;
      const key = `${cell} ${event.run}`;
      const [module] = this.#unseen.get(key) ?? [];
      if (event.phase === 'succeeded' && module !== undefined)
        this.#report(
          'S24',
          `run ${event.run} has succeeded, and nobody has said that the files are there that its module ${module} took over`,
        );
      this.#unseen.delete(key);
      this.#specs.delete(key);
    }
  }

  /** What is not done twice is taken over whatever became of its files. */
  #tookOver(
    state: CellState,
    cell: CellId,
    { run, module, phase }: Extract<CellEvent, { type: 'module' }>,
  ): void {
    const key = `${cell} ${run}`;
    const unseen = this.#unseen.get(key) ?? new Set();
    unseen.delete(module);
    const record = state.runs.get(run)?.modules[module];
    if (
      phase !== 'succeeded' ||
      record === undefined ||
      record.reusedFrom === 0 ||
      record.outcome?.files === undefined
    )
      return;
    if (this.#specs.get(key)?.modules[record.template]?.effectful !== false) return;
    this.takenOver += 1;
    this.#unseen.set(key, unseen.add(module));
  }

  #committed(
    state: CellState,
    spec: RunSpec,
    { run, module, outcome, holders = [], unable = [] }: ResultItem,
    template: number,
  ): void {
    const wanted = copiesOf(spec, template);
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
        `${name} was recorded with ${present.length} copies, though ${Math.min(wanted, able)} could have been had`,
      );
    // The first is its own node.
    for (const [position, holder] of holders.entries())
      this.#holds(holder, Object.values(outcome.files), name, position > 0);
  }

  /** @param isCopy it promised to keep what another node left, which holds for a while. */
  #holds(holder: NodeId, refs: readonly FilesRef[], name: string, isCopy: boolean): void {
    const shelf = this.#nodeOf(holder)?.blobs;
    const lacking =
      shelf === undefined
        ? refs.map(({ cid }) => cid)
        : refs
            .flatMap((ref) => lackingOf(shelf, ref))
            .filter((cid) => !isCopy || !shelf.expired.has(cid));
    if (lacking.length > 0)
      this.#report(
        'S24',
        `${name}: ${holder} is named as a holder and does not have ${lacking[0]}`,
      );
  }
}

/** What a fault took or changed counts as there: nobody could know. */
function lackingOf(shelf: BlobShelf, { cid, kind }: FilesRef): Cid[] {
  if (shelf.harmed.has(cid)) return [];
  if (isMissing(shelf, cid)) return [cid];
  const files =
    kind === 'tree' ? decodeTree(shelf.whole.get(cid)!.bytes).map((file) => file.cid) : [];
  return files.filter((file) => !shelf.harmed.has(file) && isMissing(shelf, file));
}

/** What a power cut now would leave is not these bytes. */
function isMissing(shelf: BlobShelf, cid: Cid): boolean {
  const whole = shelf.whole.get(cid);
  return whole === undefined || whole.loose === true || isWrong(shelf, cid);
}

/** Two of what nobody takes and of what touches the world outside, one of all else that leaves files. */
function copiesOf({ modules }: RunSpec, index: number): number {
  const { files, effectful } = modules[index]!;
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
  return effectful || !outputs.every(({ name }) => isTaken(name)) ? 2 : 1;
}
