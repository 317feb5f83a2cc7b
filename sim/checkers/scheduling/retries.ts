/**
 * Checks where retries are placed. This is checked at planning time, against the leader's view at
 * that moment, since the other node's availability may change later.
 *
 * @invariant S38 A retry does not go to a node where the module failed while another suitable node
 *   is idle.
 */
import type { CellState, ModuleRecord, SessionRecord } from '../../../src/core/cell/state/state.ts';
import type { ClaimItem } from '../../../src/core/cell/spec/types.ts';
import type { SessionId } from '../../../src/core/lib/ids.ts';
import type { PlannableSession } from '../../../src/core/plan/planner.ts';
import type { Checker, NodeView, Report } from '../checker.ts';

/** Maximum virtual ms for which a proposed claim may not yet be visible in the state. */
const UNAPPLIED_MS_MAX = 10_000;

export class RetryChecker implements Checker {
  readonly #report: Report;
  readonly #now: () => number;
  /** When a claim was last planned for each session. */
  readonly #planned = new Map<SessionId, number>();
  /** Number of retries checked. */
  judged = 0;

  constructor(report: Report, now: () => number) {
    this.#report = report;
    this.#now = now;
  }

  planned(
    node: NodeView,
    claims: readonly ClaimItem[],
    sessions: readonly PlannableSession[],
  ): void {
    const state = node.replica?.state;
    if (state === undefined) return;
    const now = this.#now();
    for (const { session } of claims) this.#planned.set(session, now);
    for (const { run, module: index, session } of claims) {
      const module = state.runs.get(run)?.modules[index];
      const chosen = state.sessions.get(session);
      // A hedge is not a retry: it runs beside the first execution, on a different node.
      if (module === undefined || chosen === undefined || module.phase !== 'ready') continue;
      const failedOn = new Set(
        module.executions
          .filter(({ fence }) => fence > module.staleFence)
          .map(({ nodeId }) => nodeId),
      );
      if (!failedOn.has(chosen.nodeId)) continue;
      this.judged += 1;
      for (const offer of sessions) {
        const other = state.sessions.get(offer.session);
        if (
          other === undefined ||
          failedOn.has(other.nodeId) ||
          other.milliCpuUsed > 0 ||
          offer.slots * 1000 < module.requirement.milliCpu ||
          now - (this.#planned.get(other.id) ?? -Infinity) < UNAPPLIED_MS_MAX ||
          state.drained.has(other.nodeId) ||
          !suits(other, module, chosen) ||
          isKeptForSuspect(state, other)
        )
          continue;
        this.#report(
          'S38',
          `module ${index} of run ${run} is retried on ${chosen.name}, where it already failed, although ${other.name} is idle`,
        );
        return;
      }
    }
  }
}

/**
 * Claims that await copies use no CPU, but a suspect cannot share a node with them. Such a node is
 * unavailable if the claim is a suspect's, or if it may be being emptied for one.
 */
function isKeptForSuspect({ runs }: CellState, node: SessionRecord): boolean {
  if (node.claims.size === 0) return false;
  if ([...node.claims.values()].some(({ losses }) => losses >= 2)) return true;
  return [...runs.values()].some(({ modules }) =>
    modules.some((one) => one.losses >= 2 && one.phase === 'ready' && suits(node, one, node)),
  );
}

/** Whether an idle node meets a module's requirements. Tools must have the versions of `chosen`. */
function suits(node: SessionRecord, { requirement }: ModuleRecord, chosen: SessionRecord): boolean {
  const { os, arch, labels, tools, memory, gpu } = requirement.requires;
  const has = node.capabilities;
  const offered = Object.entries(has.labels).flatMap(([name, value]) => [name, `${name}=${value}`]);
  if (has.gpus.length > 0) offered.push('gpu');
  const devices = (has.gpuDevices ?? []).filter((device) => device.memory >= (gpu?.memory ?? 0));
  return (
    (requirement.node ?? node.nodeId) === node.nodeId &&
    node.memoryUsed + memory <= has.memory &&
    devices.length >= (gpu?.count ?? 0) &&
    (os.length === 0 || os.includes(has.os)) &&
    (arch.length === 0 || arch.includes(has.arch)) &&
    labels.every((label) => offered.includes(label)) &&
    Object.keys(tools).every((tool) => has.tools[tool] === chosen.capabilities.tools[tool]) &&
    (requirement.function === '' || has.functions.includes(requirement.function))
  );
}
