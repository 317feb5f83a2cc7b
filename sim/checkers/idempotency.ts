/**
 * Checks idempotency keys across runs and cells. A stored run with `legacyKeyPrefix` keeps the
 * keys that contain its ID.
 *
 * @invariant S51 Each module of a request has one idempotency key, which no other module shares,
 *   except for the same module in a repair.
 *   That the key stays the same is not checked for `foreach` items that are files.
 */
import { runIdOf } from '../../src/core/cell/spec/run-id.ts';
import { originsOf } from '../../src/core/cell/state/lineage/lineage.ts';
import { jsonText } from '../../src/core/lib/json-text.ts';
import type { Execution } from '../../src/ports/executor.ts';
import type { Ledger } from '../ledger.ts';
import type { Applied, Checker, Report } from './checker.ts';

interface TrackedRun {
  readonly requestKey: string;
  readonly isLegacy: boolean;
  /** The parameters as JSON if a trigger started the run, and otherwise ''. */
  readonly triggerParams: string;
}

export class IdempotencyChecker implements Checker {
  readonly #report: Report;
  readonly #runs = new Map<string, TrackedRun>();
  /** Every ID that each run has had. A takeover may rename a run, which keeps its keys. */
  readonly #ids = new Map<string, Set<string>>();
  readonly #keyOfWork = new Map<string, { readonly key: string; readonly run: TrackedRun }>();
  /** The key of each work and its trigger's parameters. No edit excuses a change of this one. */
  readonly #keyOfVariant = new Map<string, string>();
  readonly #moduleOfKey = new Map<string, string>();
  /** The request key of the first run that each repair continues, by the repair's own. */
  readonly #firstRequests = new Map<string, string>();

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    ledger.onExecution = (execution) => this.#started(execution);
  }

  applied({ node, command, events, first, inherited = [] }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const submitted = events.flatMap((event) =>
      event.type === 'runSubmitted' ? (state.runs.get(event.run) ?? []) : [],
    );
    const isFullRerun =
      command?.type === 'rerun' && !command.failedOnly && command.modules.length === 0;
    for (const { number, runId, requestKey, legacyKeyPrefix, spec } of [
      ...submitted,
      ...inherited,
    ]) {
      if (spec.continuedKeys && !isFullRerun)
        this.#firstRequests.set(requestKey, spec.continuedKeys.request);
      const isLegacy = legacyKeyPrefix !== '';
      const triggerParams = spec.trigger === undefined ? '' : jsonText(spec.params);
      if (!this.#runs.has(runId)) this.#runs.set(runId, { requestKey, isLegacy, triggerParams });
      const ids = this.#ids.get(runId) ?? new Set<string>([runId]);
      for (const origin of originsOf(state, number)) ids.add(runIdOf(origin.cell, origin.number));
      this.#ids.set(runId, ids);
    }
  }

  #started({ runId, spec, item, idempotencyKey: key }: Execution): void {
    const run = this.#runs.get(runId);
    if (run === undefined) return;
    // The sides of a partition may list a node at different positions, so its name identifies it.
    const name =
      spec.foreach?.source.type === 'nodes'
        ? spec.name.replace(/\d+]$/, `${JSON.stringify(item?.value)}]`)
        : spec.name;
    const module = `${run.requestKey} ${name}`;
    const work = `${module} ${JSON.stringify(item?.value)}`;
    const { key: before, run: earlier } = this.#keyOfWork.get(work) ?? { key, run };
    const change = `the idempotency key of ${work} changed from ${before} to ${key}`;
    const owner = `${this.#firstRequests.get(run.requestKey) ?? run.requestKey} ${name}`;
    const other = this.#moduleOfKey.get(key) ?? owner;
    if (other !== owner) this.#report('S51', `${module} got the same idempotency key as ${other}`);
    this.#moduleOfKey.set(key, owner);
    if (run.isLegacy) {
      if (![...this.#ids.get(runId)!].some((id) => key.startsWith(`${id}/${spec.name}/`)))
        this.#report(
          'S51',
          `${module} was submitted before the upgrade but got the new-style idempotency key ${key}`,
        );
      return;
    }
    // Skip `foreach` items that are files. The checker cannot tell which file an item is, and
    // different files may get different keys.
    if (item?.value === null) return;
    const isEdited = earlier.triggerParams !== run.triggerParams;
    if (before !== key) this.#report('S51', change, isEdited ? 'edited-trigger' : undefined);
    this.#keyOfWork.set(work, { key, run });
    const variant = `${work} ${run.triggerParams}`;
    const own = this.#keyOfVariant.get(variant) ?? key;
    if (isEdited && own !== key)
      this.#report('S51', `the idempotency key of ${variant} changed from ${own} to ${key}`);
    this.#keyOfVariant.set(variant, key);
  }
}
