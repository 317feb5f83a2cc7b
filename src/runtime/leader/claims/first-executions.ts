/**
 * Decides whether an item of `skein exec` on a share cannot have run before. Only then may it start
 * on a file that has changed. See src/features/shares/DESIGN.md.
 */
import { filesOfRow, submittedRows } from '../../../core/cell/spec/lists/rows.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { NodeId, RunNumber } from '../../../core/lib/ids.ts';
import type { NodeContext } from '../../context.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';

/** The last message from a node. Only the wall clock advances while this host is suspended. */
interface Contact {
  readonly bootId: string;
  readonly at: number;
  readonly wall: number;
}

export interface FirstExecutionsInit {
  readonly context: NodeContext;
  readonly state: () => CellState;
  /** How long a node may be silent before it counts as unreachable. */
  readonly silenceMsMax: () => number;
}

export class FirstExecutions {
  readonly #init: FirstExecutionsInit;
  /** The nodes that have a session, with the longest silence first. */
  readonly #contacts = new Map<NodeId, Contact>();
  /** Runs up to this number may have executions that the log does not show. */
  #disturbedAt: RunNumber;
  /** Every merge changes this value. */
  #eventShift: number;
  #hasConfirmed = false;

  constructor(init: FirstExecutionsInit) {
    this.#init = init;
    const { lineage, sessionOfNode } = init.state();
    // An election, a takeover and a restore all create a new leader.
    this.#disturbedAt = lastNumber(init.state());
    this.#eventShift = lineage.eventShift;
    for (const node of sessionOfNode.keys()) this.heard(node);
  }

  /** Whether the claim on this module is certainly the first execution of an item on a share. */
  confirm(module: ModuleRecord): boolean {
    if (!isShareItem(module)) return false;
    this.#checkSilence();
    const { run, past, hedged, generation } = module;
    const hasOtherExecution = past.length > 0 || hedged || generation > 1 || run.rerunOf !== 0;
    const isImported = run.shared || this.#init.state().lineage.origins.has(run.number);
    if (hasOtherExecution || isImported || run.number <= this.#disturbedAt) return false;
    this.#hasConfirmed = true;
    return true;
  }

  /** The field of a keepalive reply that renews the confirmations of later runs. */
  keepaliveField(): { readonly disturbedAt?: RunNumber } {
    if (!this.#hasConfirmed) return {};
    this.#checkSilence();
    return { disturbedAt: this.#disturbedAt };
  }

  /** Notes a message from a node, or a change of its session. */
  heard(node: NodeId): void {
    this.#checkSilence();
    const { context, state } = this.#init;
    const bootId = state().sessions.get(state().sessionOfNode.get(node) ?? 0)?.bootId;
    const before = this.#contacts.get(node);
    // A healthy node also replaces its session, whenever its capabilities change.
    if (before !== undefined && before.bootId !== bootId) this.disturbed();
    this.#contacts.delete(node);
    if (bootId !== undefined)
      this.#contacts.set(node, { bootId, at: context.now(), wall: context.ports.clock.wall() });
  }

  applied(): void {
    const { eventShift } = this.#init.state().lineage;
    if (eventShift !== this.#eventShift) this.disturbed();
    this.#eventShift = eventShift;
  }

  disturbed(): void {
    this.#disturbedAt = lastNumber(this.#init.state());
  }

  #checkSilence(): void {
    const { context, silenceMsMax } = this.#init;
    for (const [node, { at, wall }] of this.#contacts) {
      if (node === context.self) continue;
      const silentMs = Math.max(context.now() - at, context.ports.clock.wall() - wall);
      if (silentMs > silenceMsMax()) this.disturbed();
      return;
    }
  }
}

function isShareItem(module: ModuleRecord): boolean {
  const spec = specOf(module);
  if (spec.invocation === undefined) return false;
  const files = filesOfRow(submittedRows(spec)[module.item] ?? null);
  return files.some(({ ref }) => ref?.share !== undefined);
}
