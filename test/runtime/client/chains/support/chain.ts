import assert from 'node:assert/strict';
import type {
  Json,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../../../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../../../src/core/cell/state/accessors.ts';
import type { ModuleRecord } from '../../../../../src/core/cell/state/state.ts';
import { runToCompletion } from '../../../../../src/core/lib/slice.ts';
import type { Resumes } from '../../../../../src/records/run.ts';
import { decide } from '../../../../../src/runtime/client/chains/chain-gate.ts';
import { failed, spec, succeeded, TestCell } from '../../../../core/cell/support/cells.ts';
import { decodeValue, encodeValue } from '../../../../../src/core/cell/tables/values.ts';
import type { Row } from '../../../../../src/core/cell/tables/table.ts';

export const FORMS = ['current', 'old'] as const;
export type Form = (typeof FORMS)[number];

type Request = Parameters<typeof decide>[1];

/** A cell whose requests are checked as a leader checks them. A refusal is thrown. */
export class Chain {
  readonly cell: TestCell;
  /** The output values of every success. */
  values: Record<string, Json> = { v: 1 };
  /** Whether new resumes lack `repeated` and new reruns lack their kind, as some stored ones do. */
  storesOldForm = false;

  constructor(cell?: TestCell) {
    this.cell = cell ?? new TestCell();
    if (cell === undefined) this.cell.open('a');
  }

  static inForm(form: Form): Chain {
    return Object.assign(new Chain(), { storesOldForm: form === 'old' });
  }

  id(run: number): string {
    return this.cell.state.runs.get(run)!.shortId;
  }

  submit(modules: ModuleSpec[]): number {
    return this.#send({ type: 'submit', requestKey: this.#key() }, spec(modules));
  }

  failed(run: number, requestKey = this.#key()): number {
    return this.#send({ type: 'rerun', requestKey, run, failedOnly: true, modules: [] });
  }

  explicit(run: number, ...modules: number[]): number {
    return this.#send({ type: 'rerun', requestKey: this.#key(), run, failedOnly: false, modules });
  }

  /** @param kept The positions of the modules to reuse, or their entries. */
  resume(
    run: number,
    modules: ModuleSpec[],
    kept: (number | Resumes['modules'][number])[],
    { requestKey = this.#key(), ...more }: { requestKey?: string } & Partial<Resumes> = {},
  ): number {
    const resumes = {
      run: this.cell.state.runs.get(run)!.runId,
      modules: kept.map((at) =>
        typeof at === 'number' ? { module: at, earlier: at, forced: false } : at,
      ),
      ...(!this.storesOldForm && { repeated: [] }),
      ...more,
    };
    return this.#send({ type: 'submit', requestKey }, { ...spec(modules), resumes });
  }

  /** Approves the module `gate`, if it is waiting. Returns whether it was. */
  approve(run: number): boolean {
    const answer = { verb: 'approve', name: 'gate', values: {}, by: 'root@a' } as const;
    return this.cell.apply({ type: 'answer', run, ...answer }).type !== 'error';
  }

  /** Finishes a run, in which the named modules fail. Returns the names of those that executed. */
  finish(run: number, ...failing: string[]): string[] {
    const executed: string[] = [];
    this.execute(run, (record) => {
      const name = moduleName(record);
      executed.push(name);
      return failing.includes(name) ? failed() : succeeded(this.values);
    });
    return executed;
  }

  /** Executes the modules of a run until none is ready. */
  execute(run: number, outcomeOf: (record: ModuleRecord) => Outcome): void {
    const { cell } = this;
    const session = [...cell.state.sessions.keys()].at(-1)!;
    for (;;) {
      const next = cell.state.runs.get(run)!.modules.find(({ phase }) => phase === 'ready');
      if (next === undefined) return;
      const fence = cell.claim(run, next.index, session);
      if (fence !== 0) cell.result(run, next.index, fence, outcomeOf(next));
    }
  }

  ended(run: number, ...failing: string[]): number {
    this.finish(run, ...failing);
    return run;
  }

  #key(): string {
    return `${this.cell.state.cellId} ${this.cell.index}`;
  }

  #send(request: Request, given?: RunSpec): number {
    const { cell } = this;
    cell.now += 1000;
    const verdict = runToCompletion((slice) => decide(cell.state, request, given, slice));
    const reply = !('requestKey' in verdict)
      ? verdict
      : cell.apply(verdict.type === 'submit' ? { ...verdict, spec: given! } : verdict);
    if (reply.type === 'error') throw new Error(`${reply.code}: ${reply.message}`);
    assert.ok(reply.type === 'run');
    if (this.storesOldForm) this.#forgetKinds();
    return reply.run;
  }

  #forgetKinds(): void {
    const { rows } = this.cell.state.tables.runReruns;
    for (const [key, all] of rows) {
      const kept = all.flatMap((row): Row[] => {
        const [version] = row.versions;
        const { kind: _kind, isLinkOnly, ...rest } = decodeValue('runReruns', version.value)!;
        const value = encodeValue('runReruns', rest);
        return isLinkOnly ? [] : [{ ...row, versions: [{ ...version, value }] }];
      });
      if (kept.length === 0) rows.delete(key);
      else rows.set(key, kept);
    }
  }
}
