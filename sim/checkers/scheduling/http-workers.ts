/**
 * Checks HTTP workers, by comparing what they sent and received with the log. Each result carries a
 * ticket in its log lines, which shows whose result an entry records. Once a worker without fences
 * has claimed a module twice, for example for a retry, nobody can tell its results apart. S92 to
 * S94 then accept them for either claim.
 *
 * @invariant S92 A worker gets only its own committed claims. A result counts at most once, and
 *   only for the claim under which it was computed. A worker without fences does not get a module
 *   that it lost while it may still answer; once it has claimed a module twice, its results count
 *   for either claim.
 * @invariant S93 An acknowledged result is committed, so S18 and S48 keep it. Within one cell and
 *   generation, the same result gets the same reply until its worker is removed.
 * @invariant S94 A result is refused once its module has a newer claim. Within one cell, a refused
 *   result is never recorded.
 * @invariant S95 A registration stays until it is removed, however long the worker is silent, and a
 *   removal stays.
 * @invariant S96 A worker gets only work of its types and labels, within its slots, CPU and memory.
 *   No node runs such work.
 * @invariant S97 A poll that is repeated with its key gets no second claim while the first is live.
 *   A closed poll keeps no claim.
 */
import type { Command, ModuleSpec, ResultItem } from '../../../src/core/cell/spec/types.ts';
import { findRun, moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import { Hasher } from '../../../src/core/lib/hash.ts';
import type { CellId, Fence } from '../../../src/core/lib/ids.ts';
import { holderOf, isWorkerHolder } from '../../../src/core/lib/worker-ids.ts';
import type { Claim, WorkerRegistration } from '../../../src/features/http-workers/runtime/api.ts';
import type { Ledger } from '../../ledger.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { firstThatApplies } from '../exemptions.ts';

/** The result of one execution by a worker. */
export interface SentResult {
  readonly claim: Claim;
  readonly ok: boolean;
  readonly ticket: string;
}

interface TrackedResult extends SentResult {
  /** The cells that have recorded the result. */
  readonly cells: Set<CellId>;
  /** The number of changes to the worker's registration when the result was made. */
  readonly changes: number;
  /** The first final reply. */
  reply?: string;
  /** The request that got this reply, if it was `CLAIM_STALE`. */
  refusal?: Refusal;
}

interface Refusal {
  /** The cell that answered, or '' if the node changed its cell during the request. */
  readonly cell: CellId | '';
  /** The value of `#entries` when the request was sent. */
  readonly sentAt: number;
}

const TICKET = /ticket \d+(?=\n|$)/g;

export class HttpWorkerChecker implements Checker {
  /** Whether a worker must be registered in the end. Workers in doubt have no entry. */
  readonly expectRegistered = new Map<string, boolean>();
  /** Numbers of results that were recorded, and that were refused as stale. */
  recorded = 0;
  refused = 0;
  /** Number of attempts that timed out. A node would have reported each of them as a result. */
  timedOut = 0;
  readonly #report: Report;
  readonly #ledger: Ledger;
  readonly #workers = new Map<string, WorkerRegistration>();
  /** The hashed poll keys of the committed claims, by `claimName`. Cells may use the same fences. */
  readonly #issued = new Map<string, Set<string>>();
  /** The latest fence of each module for workers, by cell, run and module name. */
  readonly #latest = new Map<string, Fence>();
  /** For workers without fences, the names of their claims on each module of each run. */
  readonly #unfenced = new Map<string, string[]>();
  /** The claims whose results cannot be told from those of another claim, by `claimName`. */
  readonly #ambiguous = new Set<string>();
  /** The log time at which a claim was lost or timed out, by cell and `claimName`. */
  readonly #lostAt = new Map<string, number>();
  /** The number of times that each worker was registered or removed. */
  readonly #changes = new Map<string, number>();
  readonly #results = new Map<string, TrackedResult>();
  readonly #cells = new Set<CellId>();
  #state: CellState | undefined;
  /** The number of entries that all cells have applied. It dates the following events. */
  #entries = 0;
  /** When a merge last brought each run, by cell and run number. */
  readonly #importedAt = new Map<string, number>();
  /** When each worker last registered after it had been missing, by cell and worker. */
  readonly #registeredAt = new Map<string, number>();

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    this.#ledger = ledger;
    const others = ledger.onExecution;
    ledger.onExecution = (execution, node) => {
      others?.(execution, node);
      if (execution.spec.action.type === 'worker')
        report('S96', `${node} started ${execution.spec.name}, which is for HTTP workers`);
    };
  }

  // ── What the workers see ───────────────────────────────────────────────────────────────────────

  declare(registration: WorkerRegistration): void {
    this.#workers.set(holderOf(registration.id), registration);
  }

  received(worker: string, key: string | undefined, { module, runId, execution }: Claim): void {
    const keys = this.#issued.get(claimName(holderOf(worker), module, execution.fence));
    const got = `${worker} got ${module} of ${runId} under fence ${execution.fence}`;
    if (keys === undefined) this.#report('S92', `${got}, which is not its committed claim`);
    else if (key !== undefined && !keys.has(new Hasher().text(key).hex()))
      this.#report('S97', `${got} for the poll ${key}, although another poll claimed it`);
  }

  finished(claim: Claim, ok: boolean): SentResult {
    const ticket = `ticket ${this.#results.size}`;
    const changes = this.#changes.get(claim.worker) ?? 0;
    const result = { claim, ok, ticket, changes, cells: new Set<CellId>() };
    this.#results.set(result.ticket, result);
    return result;
  }

  /**
   * @param cellOfNode Returns the current cell of the node that gets the result.
   * @returns A function that takes the reply: how the result was recorded, or an error code.
   */
  sending({ ticket }: SentResult, cellOfNode: () => CellId | ''): (reply: string) => void {
    const result = this.#results.get(ticket)!;
    const before = result.reply;
    const [cell, sentAt] = [cellOfNode(), this.#entries];
    return (reply) => {
      if (reply !== 'CLAIM_STALE' && reply !== 'succeeded' && reply !== 'failed') return;
      const exemption = this.#isAmbiguous(result) ? 'unfenced' : undefined;
      const name = resultName(result);
      if (reply === 'CLAIM_STALE' && result.reply === undefined && exemption === undefined)
        this.refused += 1;
      if (reply === 'CLAIM_STALE' && result.reply === undefined)
        result.refusal = { cell: cellOfNode() === cell ? cell : '', sentAt };
      result.reply ??= reply;
      if (reply !== 'CLAIM_STALE' && result.cells.size === 0)
        this.#report(
          'S93',
          `${name} was acknowledged as ${reply}, but is not in the log`,
          exemption,
        );
      if (reply === 'succeeded' && !result.ok)
        this.#report('S93', `${name} counts as a success`, exemption);
      if (before !== undefined && before !== reply && this.#isBinding(result))
        this.#report('S93', `${name} got the reply ${before}, and later ${reply}`, exemption);
    };
  }

  #isAmbiguous({ claim: { worker, module, execution } }: SentResult): boolean {
    return this.#ambiguous.has(claimName(holderOf(worker), module, execution.fence));
  }

  /**
   * Whether the first reply must hold. It need not if another cell may differ, the module was
   * rebuilt, or the worker was removed, which refuses all its results.
   */
  #isBinding({ claim, changes }: TrackedResult): boolean {
    if (this.#cells.size > 1 || this.#state === undefined) return false;
    if (changes !== this.#changes.get(claim.worker)) return false;
    const { module, generation } = claim.execution;
    return findRun(this.#state, claim.runId)?.modules[module]?.generation === generation;
  }

  // ── What the log says ──────────────────────────────────────────────────────────────────────────

  applied({ node, cell, command, reply, events, first, inherited = [] }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    this.#cells.add(cell);
    this.#state = state;
    if (this.#workers.size === 0) return;
    this.#dateChanges(state, cell, inherited);
    if ((command?.type === 'put' || command?.type === 'delete') && command.table === 'workers')
      this.#changes.set(command.key, (this.#changes.get(command.key) ?? 0) + 1);
    for (const module of inherited.flatMap(({ modules }) => modules))
      if (isWorkerHolder(module.nodeId)) this.#inherited(cell, module);
    if (command?.type !== 'adopt') for (const run of inherited) this.#tookOverResults(cell, run);
    for (const event of events) {
      if (event.type !== 'module' || command === undefined) continue;
      const module = state.runs.get(event.run)?.modules[event.module];
      if (module === undefined || module.run.summary) continue;
      const claim = `${cell} ${claimName(module.nodeId, moduleName(module), module.fence)}`;
      const isTimeout = command.type === 'release' && command.reason === 'timeout';
      if (isTimeout && specOf(module).action.type === 'worker') this.timedOut += 1;
      if (command.type === 'release' && (command.reason === 'lost' || command.reason === 'timeout'))
        this.#lostAt.set(claim, state.now);
      else if (command.type === 'results' || event.phase === 'claimed') this.#lostAt.delete(claim);
      if (event.phase === 'claimed') this.#claimed(state, cell, command, module);
    }
    if (command?.type === 'results' && reply?.type === 'results')
      for (const [at, item] of command.items.entries())
        if (reply.verdicts[at] === 'accepted') this.#accepted(state, cell, item);
  }

  #dateChanges({ tables }: CellState, cell: CellId, inherited: readonly RunRecord[]): void {
    this.#entries += 1;
    for (const { number } of inherited) this.#importedAt.set(`${cell} ${number}`, this.#entries);
    for (const { id } of this.#workers.values()) {
      const key = `${cell} ${id}`;
      if (!tables.workers.rows.has(id)) this.#registeredAt.delete(key);
      else if (!this.#registeredAt.has(key)) this.#registeredAt.set(key, this.#entries);
    }
  }

  /** A takeover also commits claims from the end of the old log, which no replica had applied. */
  #inherited(cell: CellId, module: ModuleRecord): void {
    const { nodeId, fence, phase, workerClaim } = module;
    this.#latest.set(placeOf(cell, module), fence);
    const claim = claimName(nodeId, moduleName(module), fence);
    if (phase === 'claimed' && workerClaim !== null && !this.#issued.has(claim))
      this.#issued.set(claim, new Set([workerClaim.key]));
  }

  /** A takeover commits the results at the end of the old log in the same way. */
  #tookOverResults(cell: CellId, { modules }: RunRecord): void {
    for (const { outcome } of modules) {
      const result = this.#results.get(outcome?.tail.match(TICKET)?.at(-1) ?? '');
      if (result?.ok === outcome?.ok) result?.cells.add(cell);
    }
  }

  #claimed(state: CellState, cell: CellId, command: Command, module: ModuleRecord): void {
    const name = `${moduleName(module)} of ${module.run.runId}`;
    if (isWorkerHolder(module.nodeId) !== (specOf(module).action.type === 'worker'))
      return this.#report('S96', `${name} was claimed by ${module.nodeId}`);
    if (command.type !== 'workerClaim') return;
    const holder = holderOf(command.worker);
    const held = [...state.runs.values()]
      .flatMap((run) => (isRunFinal(run.phase) ? [] : run.modules))
      .filter(({ phase, nodeId }) => phase === 'claimed' && nodeId === holder);
    const misfit = misfitOf(this.#workers.get(holder)!, specOf(module), held.map(specOf));
    if (misfit !== '')
      this.#report('S96', `${command.worker} claimed ${name} despite its ${misfit}`);
    const keysOf = (one: ModuleRecord): Set<string> | undefined =>
      this.#issued.get(claimName(holder, moduleName(one), one.fence));
    if (held.some((one) => one !== module && keysOf(one)?.has(command.key) === true))
      this.#report(
        'S97',
        `the poll ${command.key} of ${command.worker} got a second claim, ${name}`,
      );
    const keys = (keysOf(module) ?? new Set()).add(command.key);
    this.#issued.set(claimName(holder, moduleName(module), module.fence), keys);
    this.#latest.set(placeOf(cell, module), module.fence);
    if (this.#workers.get(holder)!.sendsNoFence === true)
      this.#claimedUnfenced(state, cell, module);
  }

  #claimedUnfenced({ now }: CellState, cell: CellId, module: ModuleRecord): void {
    const { nodeId, run, fence } = module;
    const name = moduleName(module);
    const work = `${nodeId} ${this.#ledger.canonicalId(run.runId)} ${name}`;
    const claims = [...(this.#unfenced.get(work) ?? []), claimName(nodeId, name, fence)];
    this.#unfenced.set(work, claims);
    if (claims.length === 1) return;
    for (const claim of claims) {
      this.#ambiguous.add(claim);
      if (now < (this.#lostAt.get(`${cell} ${claim}`) ?? -Infinity) + specOf(module).timeoutMs)
        this.#report('S92', `${nodeId} got ${name} of ${run.runId} again, but may still answer`);
    }
  }

  #accepted(state: CellState, cell: CellId, item: ResultItem): void {
    const module = state.runs.get(item.run)!.modules[item.module]!;
    const latest = this.#latest.get(placeOf(cell, module));
    if (latest === undefined) return;
    const name = `${moduleName(module)} of ${module.run.runId} under fence ${item.fence}`;
    const result = this.#results.get(item.outcome.tail.match(TICKET)?.at(-1) ?? '');
    // The polled node itself reports inputs that it cannot list.
    if (result === undefined && item.outcome.error?.code === 'INPUT_MISSING') return;
    if (result === undefined) return this.#report('S92', `no worker sent the result of ${name}`);
    const exemption = this.#isAmbiguous(result) ? 'unfenced' : undefined;
    const { claim, cells, ok, refusal } = result;
    const isOwn = claim.execution.fence === item.fence && claim.module === moduleName(module);
    if (!isOwn || (item.outcome.ok && !ok))
      this.#report('S92', `${resultName(result)} was recorded for ${name}`, exemption);
    if (cells.has(cell)) this.#report('S92', `${resultName(result)} was recorded twice`, exemption);
    if (item.fence !== latest)
      this.#report(
        'S94',
        `${resultName(result)} was recorded after the claim with fence ${latest}`,
        exemption,
      );
    const importedAt = this.#importedAt.get(`${cell} ${item.run}`) ?? 0;
    const registeredAt = this.#registeredAt.get(`${cell} ${claim.worker}`) ?? 0;
    if (refusal !== undefined)
      this.#report(
        'S94',
        `${resultName(result)} was refused as stale, and then recorded`,
        firstThatApplies({
          unfenced: this.#isAmbiguous(result),
          'other-cell': refusal.cell !== cell || importedAt > refusal.sentAt,
          'registered-again': registeredAt > refusal.sentAt,
        }),
      );
    cells.add(cell);
    if (exemption === undefined) this.recorded += 1;
  }

  /** @param state The state of the final cell. */
  finish({ tables }: CellState): void {
    for (const [id, isExpected] of this.expectRegistered)
      if (tables.workers.rows.has(id) !== isExpected)
        this.#report('S95', `the ${isExpected ? 'registration' : 'removal'} of ${id} was lost`);
  }
}

/** Names the setting of a worker that a claim violates, or returns ''. `held` includes the claim. */
function misfitOf(
  { types = [], labels = {}, slots = 1, cpu = slots, memory = 0 }: WorkerRegistration,
  { action, requires }: ModuleSpec,
  held: readonly ModuleSpec[],
): string {
  const sum = (key: 'cpu' | 'memory'): number =>
    held.reduce((total, one) => total + one.requires[key], 0);
  if (action.type === 'worker' && types.length > 0 && !types.includes(action.workerType))
    return 'types';
  if (requires.labels.some((label) => !(label in labels))) return 'labels';
  if (held.length > slots) return 'slots';
  if (sum('cpu') > cpu) return 'CPU';
  return sum('memory') > memory ? 'memory' : '';
}

function claimName(holder: string, module: string, fence: Fence): string {
  return `${holder} ${module} ${fence}`;
}

function placeOf(cell: CellId, module: ModuleRecord): string {
  return `${cell} ${module.run.number} ${moduleName(module)}`;
}

function resultName({ claim: { worker, module, runId, execution } }: SentResult): string {
  return `the result of ${worker} for ${module} of ${runId} under fence ${execution.fence}`;
}
