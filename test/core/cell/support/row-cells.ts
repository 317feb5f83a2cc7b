/** Short ways to say what the stages over a table are and do. */
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../../src/core/cell/state/accessors.ts';
import { producersOf } from '../../../../src/core/cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../../../src/core/cell/state/state.ts';
import { module, type ModuleSketch } from './cells.ts';
import { Files, left, makes, takes } from './files-cells.ts';
import { list, over } from './foreach-cells.ts';
import { awaitsCondition } from '../../../../src/core/cell/state/waves.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { decisionOf } from '../../../../src/runtime/leader/conditions.ts';
import { evaluateCondition } from '../../../../src/pipeline/expressions/condition.ts';

/** Returns a stage with independent rows, which takes the artifact `o` of each dependency. */
export function stage(
  name: string,
  needs: number[],
  count: number,
  more: ModuleSketch = {},
): ModuleSpec {
  return module(name, needs, {
    rows: { param: 't' },
    independentRows: { startsEarly: true },
    retry: { attempts: 1 },
    ...over(list(...Array.from({ length: count }, (_, id) => ({ id }))), { failFast: false }),
    ...makes(
      needs.map((need) => takes(need)),
      'o',
    ),
    ...more,
  });
}

/** A cell with the nodes `a` and `b`, and one run. */
export class Rows extends Files {
  number: number;

  constructor(modules: readonly ModuleSpec[]) {
    super('ab');
    this.apply({ type: 'level', level: LEVEL });
    this.number = this.submit([...modules]);
  }

  get run(): RunRecord {
    return this.state.runs.get(this.number)!;
  }

  named(name: string): ModuleRecord {
    return this.run.modules.find((one) => moduleName(one) === name)!;
  }

  /** Runs the named modules on `a`. `b` gets copies, unless `holders` says otherwise. */
  end(names: string, outcome: Outcome = left('o'), holders = 'ab'): void {
    for (const name of names.split(' '))
      this.done(this.number, this.named(name).index, holders[0]!, outcome, holders);
  }

  /** Evaluates the conditions that are due, as the leader does. */
  decide(): void {
    for (let due; (due = this.run.modules.find(awaitsCondition));) {
      const record = due;
      const decision = runToCompletion((slice) =>
        decisionOf(this.state, record, evaluateCondition, slice),
      );
      this.apply({ type: 'decide', items: [decision] });
    }
  }

  /** Returns the phases of a stage's items, or the phase of another module. */
  phasesOf(name: string): string {
    return producersOf(this.run, this.named(name).index)
      .map(({ phase }) => phase)
      .join(' ');
  }

  get ready(): string {
    return this.run.modules
      .filter(({ phase }) => phase === 'ready')
      .map(moduleName)
      .join(' ');
  }
}
