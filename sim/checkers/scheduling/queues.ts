/**
 * Checks the claims that are granted ahead of a free slot. Whether one has started is taken from
 * its node, and not from the log.
 *
 * @invariant S121 No exclusive or long module is claimed ahead, and none that may have run before.
 * @invariant S122 A claim that never started costs its module no attempt, loss or timeout.
 * @invariant S123 A claim that its node has returned never starts.
 */
import { moduleName, specOf } from '../../../src/core/cell/state/accessors.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import type { CellEvent } from '../../../src/core/cell/spec/types.ts';
import type { Fence, SessionId } from '../../../src/core/lib/ids.ts';
import { filesOfParam } from '../../../src/core/cell/spec/files/files.ts';
import { LARGE_ITEM_BYTES_MIN } from '../../../src/core/plan/limits.ts';
import { behaviourOf, behaviourText } from '../../workload/behaviour.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';

type ModuleEvent = Extract<CellEvent, { type: 'module' }>;

/**
 * A module this long exceeds the product's bound even if an execution takes 20 % less, as simulated
 * ones may, and a clock that is slow by `DRIFT_MAX` measures it.
 */
const LONG_MS = 6550;
/** The same for the items of a list of large files, which are claimed ahead to fetch them early. */
const LONG_WITH_LARGE_FILE_MS = 19_650;

interface Claim {
  readonly name: string;
  readonly fence: Fence;
  /** The module's counts when it was claimed. */
  readonly failures: number;
  readonly losses: number;
  hasStarted: boolean;
}

export class QueueChecker implements Checker {
  readonly #report: Report;
  /** The live claims that were granted ahead. A merge ends the tracking of its runs. */
  readonly #live = new Map<string, Claim>();
  /** The same claims and the returned ones, by node and fence. */
  readonly #onNodes = new Map<string, Claim>();
  readonly #returned = new Set<Claim>();
  /** Numbers of claims that were granted ahead, and that ended without a start. */
  claims = 0;
  unstarted = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  started(node: NodeView, _session: SessionId, fence: Fence): void {
    const claim = this.#onNodes.get(`${node.id} ${fence}`);
    if (claim === undefined) return;
    claim.hasStarted = true;
    if (this.#returned.has(claim))
      this.#report('S123', `${node.name} started ${claim.name} after it had returned the claim`);
  }

  applied(applied: Applied): void {
    const { node, cell, first, inherited, events } = applied;
    if (!first) return;
    for (const { number, modules } of inherited ?? [])
      for (const { index } of modules) this.#live.delete(`${cell} ${number}/${index}`);
    for (const event of inherited === undefined ? events : []) {
      if (event.type !== 'module') continue;
      const module = node.replica?.state.runs.get(event.run)?.modules[event.module];
      if (module !== undefined) this.#module(applied, event, module);
    }
  }

  #module({ cell, command }: Applied, event: ModuleEvent, module: ModuleRecord): void {
    const key = `${cell} ${event.run}/${event.module}`;
    if (command?.type === 'claimBatch' && event.phase === 'claimed') {
      // Another cell may have used this fence.
      this.#onNodes.delete(`${module.nodeId} ${event.fence}`);
      if (command.ahead === true) this.#claimed(key, event, module);
      return;
    }
    const claim = this.#live.get(key);
    if (claim === undefined || event.phase === 'claimed') return;
    this.#live.delete(key);
    if (claim.hasStarted) return;
    this.unstarted += 1;
    if (command?.type === 'release' && command.reason === 'declined') this.#returned.add(claim);
    const { attempt, failures, losses, past } = module;
    const isListed = past.some(({ fence }) => fence === claim.fence);
    if (attempt > 0 || failures > claim.failures || losses > claim.losses || isListed)
      this.#report(
        'S122',
        `${claim.name} never started, but has ${attempt} attempts, ${failures} failures, ${losses} losses and ${past.length} past executions`,
      );
  }

  #claimed(key: string, { runId, fence }: ModuleEvent, module: ModuleRecord): void {
    const { failures, losses } = module;
    const name = `${moduleName(module)} of ${runId}`;
    const claim: Claim = { name, fence, failures, losses, hasStarted: false };
    this.claims += 1;
    this.#live.set(key, claim);
    this.#onNodes.set(`${module.nodeId} ${fence}`, claim);
    const problem = problemOf(module);
    if (problem !== '')
      return this.#report('S121', `${name} was claimed ahead, although ${problem}`);
    const spec = specOf(module);
    const { durationMs } = behaviourOf(behaviourText(spec));
    if (durationMs > (hasLargeFiles(module) ? LONG_WITH_LARGE_FILE_MS : LONG_MS))
      this.#report(
        'S121',
        `${name} was claimed ahead, although it takes ${durationMs} ms`,
        spec.checkpoint === undefined ? undefined : 'checkpoint',
      );
  }
}

function problemOf(module: ModuleRecord): string {
  const spec = specOf(module);
  if (spec.effectful || (spec.policy?.limits.length ?? 0) > 0) return 'it is exclusive';
  return module.past.length + module.earlier.length > 0 ? 'it may have run before' : '';
}

function hasLargeFiles(module: ModuleRecord): boolean {
  const source = specOf(module).foreach?.source;
  if (source?.type !== 'param') return false;
  const files = filesOfParam(module.run.spec.params, source.param);
  return files !== undefined && files.size / files.count >= LARGE_ITEM_BYTES_MIN;
}
