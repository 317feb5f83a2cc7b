/**
 * Checks large results (S24):
 * - When a pack is recorded, it is on two synced disks, or on one if the cell has a single voter.
 * - After packing, unpacking, a takeover or a merge, a module has the values and the short log that
 *   an execution reported, either in the state or in a pack on some disk.
 */
import type { Outcome, PackRef, ResultItem } from '../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../src/core/cell/state/accessors.ts';
import type { CellState, ModuleRecord } from '../../../src/core/cell/state/state.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import { hasDurably, isMissing } from './copies.ts';
import { plainValues } from '../../../src/core/lib/values/output-values.ts';

type Entries = Readonly<Record<string, Outcome['values']>>;

export class PackChecker implements Checker {
  readonly #report: Report;
  readonly #nodes = new Set<NodeView>();
  /** The accepted outcomes with a `text` value, by `keyOf`. Each cell may have accepted its own. */
  readonly #reported = new Map<string, Outcome[]>();
  /** The content of every recorded pack, which is kept here because a fault may destroy it. */
  readonly #packs = new Map<Cid, Entries>();
  /** The number of accepted results with a `text` value. */
  results = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, command, reply, first, inherited = [] }: Applied): void {
    this.#nodes.add(node);
    const { replica } = node;
    if (!first || replica === undefined) return;
    const { state, raft } = replica;
    if (command?.type === 'results' && reply?.type === 'results')
      for (const [at, item] of command.items.entries())
        if (reply.verdicts[at] === 'accepted') this.#accepted(state, item);
    if (command?.type === 'pack' && reply?.type === 'ok')
      this.#recorded(command.cid, Math.min(2, raft.config.voters.length));
    if (command?.type === 'pack' || command?.type === 'unpack')
      this.#compare(state.runs.get(command.run)?.modules ?? []);
    for (const { modules } of inherited) this.#compare(modules);
  }

  #accepted(state: CellState, { run, module, outcome }: ResultItem): void {
    const record = state.runs.get(run)?.modules[module];
    if (record === undefined || !('text' in outcome.values)) return;
    this.results += 1;
    const key = keyOf(record);
    const parsed = { ...outcome, values: plainValues(outcome.values) };
    this.#reported.set(key, [...(this.#reported.get(key) ?? []), parsed]);
    this.#compare([record]);
  }

  #recorded(cid: Cid, wanted: number): void {
    const holders = this.#holders(cid);
    const copies = holders.filter(({ blobs }) => !isMissing(blobs, cid)).length;
    if (copies < wanted)
      this.#report(
        'S24',
        `pack ${cid} was recorded with ${copies} of ${wanted} copies`,
        holders.length >= wanted ? 'damaged-copy' : undefined,
      );
    const intact = holders.find(({ blobs }) => !blobs.harmed.has(cid))?.blobs.whole.get(cid);
    if (intact !== undefined)
      this.#packs.set(cid, JSON.parse(new TextDecoder().decode(intact.bytes)) as Entries);
  }

  /** Includes the nodes whose copy an injected fault destroyed. */
  #holders(cid: Cid): NodeView[] {
    return [...this.#nodes].filter(({ blobs }) => hasDurably(blobs, cid));
  }

  #compare(modules: readonly ModuleRecord[]): void {
    if (this.#reported.size === 0) return;
    const used = new Set<Cid>();
    const read = ({ cid, key }: PackRef): Outcome['values'] => {
      used.add(cid);
      return this.#packs.get(cid)?.[key] ?? {};
    };
    for (const module of modules) {
      const { phase, outcome, run } = module;
      const reported = this.#reported.get(keyOf(module));
      if (reported === undefined || phase !== 'succeeded' || outcome === null) continue;
      const stored = outcome.packedValues ? read(outcome.packedValues) : outcome.values;
      const { sum, text } = plainValues(stored);
      const { tail } = outcome.packedLog ? read(outcome.packedLog) : outcome;
      const same = reported.filter(
        ({ values }) => values['sum'] === sum && values['text'] === text,
      );
      if (same.some((one) => one.tail === tail)) continue;
      const what = same.length === 0 ? 'values' : 'log';
      this.#report('S24', `${moduleName(module)} of run ${run.runId} lost its ${what}`);
    }
    for (const cid of used) {
      const holders = this.#holders(cid);
      if (holders.every(({ blobs }) => isMissing(blobs, cid)))
        this.#report(
          'S24',
          `a run refers to pack ${cid}, which no node has`,
          holders.length > 0 ? 'damaged-copy' : undefined,
        );
    }
  }
}

/** Identifies a module across cells, which number their runs differently. */
function keyOf(module: ModuleRecord): string {
  return `${module.run.requestKey} ${moduleName(module)}`;
}
