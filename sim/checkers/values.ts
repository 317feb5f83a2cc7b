/**
 * Follows the awkward output values of simulated modules through the cluster.
 *
 * @invariant S215 Every replica records, and every dependent module receives, exactly the values
 *   that a module reported.
 */
import type { Json, Outcome, RunSpec } from '../../src/core/cell/spec/types.ts';
import { plainValues } from '../../src/core/lib/values/output-values.ts';
import type { Execution } from '../../src/ports/executor.ts';
import { awkwardOutputs, SEED_OUTPUT } from '../awkward/runs.ts';
import type { ExecutionRecord, LedgerWatcher } from '../ledger.ts';
import type { Applied, Checker, Report } from './checker.ts';

export class ValueChecker implements Checker, LedgerWatcher {
  readonly #report: Report;
  /** The outputs of each awkward module, by its seed. */
  readonly #expected = new Map<unknown, Readonly<Record<string, Json>>>();

  constructor(report: Report) {
    this.#report = report;
  }

  expect({ modules }: RunSpec): void {
    for (const outputs of modules.map(awkwardOutputs))
      this.#expected.set(outputs[SEED_OUTPUT], outputs);
  }

  applied({ node, command }: Applied): void {
    if (command?.type !== 'results') return;
    for (const { run, module } of command.items) {
      const outcome = node.replica?.state.runs.get(run)?.modules[module]?.outcome;
      if (outcome?.ok === true) this.#compare(`${node.name} recorded`, outcome.values);
    }
  }

  opened({ name, runId }: ExecutionRecord, { needs }: Execution): void {
    for (const values of Object.values(needs)) this.#compare(`${name} of ${runId} got`, values);
  }

  closed(): void {}

  #compare(subject: string, values: Outcome['values']): void {
    const reported = this.#expected.get(values[SEED_OUTPUT]);
    if (reported === undefined) return;
    const found = new Map(Object.entries(plainValues(values)));
    for (const [name, value] of Object.entries(reported)) {
      const [actual, expected] = [escaped(found.get(name)), escaped(value)];
      if (actual !== expected)
        this.#report(
          'S215',
          `${subject} ${actual} as the output ${escaped(name)}, but the module reported ${expected}`,
        );
    }
  }
}

/** Returns JSON in which no character is invisible. */
function escaped(value: Json | undefined): string {
  if (value === undefined) return 'nothing';
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replaceAll(/[^ -~]/g, escape);
}
