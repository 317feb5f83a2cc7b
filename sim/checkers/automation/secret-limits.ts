/**
 * Checks secrets that are limited to triggers. Any other run that needs one must be refused.
 *
 * @invariant S165 A limited secret reaches only the runs that the cluster made from an admin's
 *   version of one of its triggers, and their reruns.
 */
import { triggerValueOf } from '../../../src/core/cell/occasions/rows.ts';
import { specOf } from '../../../src/core/cell/state/accessors.ts';
import {
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../src/core/cell/state/state.ts';
import { decodeValue } from '../../../src/core/cell/tables/values.ts';
import type { Ledger } from '../../ledger.ts';
import type { Applied, Checker, Report } from '../checker.ts';

export class SecretLimitChecker implements Checker {
  readonly #report: Report;
  /** By run ID, the trigger of each run that came from an admin's version. The spec is not believed. */
  readonly #triggers = new Map<string, string>();
  /** By run ID and fence, the secrets that a claim must not get. */
  readonly #forbidden = new Map<string, readonly string[]>();

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    const others = ledger.onExecution;
    ledger.onExecution = (execution, node) => {
      others?.(execution, node);
      const { runId, fence, spec, secrets = [] } = execution;
      const leaked = secrets.find(({ name }) =>
        this.#forbidden.get(`${runId} ${fence}`)?.includes(name),
      );
      if (leaked) report('S165', `${spec.name} of ${runId} got the limited secret ${leaked.name}`);
    };
  }

  applied({ node, command, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || command === undefined || command.type === 'adopt') return;
    for (const event of events) {
      if (event.type === 'runSubmitted')
        this.#submitted(state, state.runs.get(event.run)!, command.type);
      if (event.type !== 'module' || event.phase !== 'claimed') continue;
      const module = state.runs.get(event.run)?.modules[event.module];
      const forbidden = module === undefined ? [] : this.#forbiddenTo(state, module);
      if (forbidden.length > 0) this.#forbidden.set(`${event.runId} ${module!.fence}`, forbidden);
    }
  }

  #submitted(state: CellState, run: RunRecord, type: string): void {
    const { name = '' } = run.spec.trigger ?? {};
    const row = state.tables.triggers.rows.get(name)?.find(({ id }) => run.requestKey.includes(id));
    const isFired = type === 'fire' || type === 'fireJobs' || type === 'backfillStep';
    const isTrusted = isFired
      ? row !== undefined && triggerValueOf(row.versions[0]).byAdmin === true
      : type === 'rerun' && this.#triggers.has(run.rerunOfId);
    if (isTrusted) this.#triggers.set(run.runId, name);
    for (const module of run.modules) {
      if (isFinal(module.phase) || specOf(module).condition?.under === 0) continue;
      const [secret] = this.#forbiddenTo(state, module);
      if (secret)
        this.#report('S165', `${run.runId} was accepted with the limited secret ${secret}`);
    }
  }

  #forbiddenTo({ tables }: CellState, module: ModuleRecord): string[] {
    const trigger = this.#triggers.get(module.run.runId) ?? '';
    return (specOf(module).secrets ?? []).filter((secret) =>
      (tables.secrets.rows.get(secret) ?? [])
        .flatMap(({ versions }) => versions)
        .some(({ value }) => decodeValue('secrets', value)!.triggers?.includes(trigger) === false),
    );
  }
}
