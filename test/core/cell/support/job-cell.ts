/** A cell at the current level with one node, which accepts and finishes jobs. */
import assert from 'node:assert/strict';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { TASK_EXPORT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import type { RunNumber } from '../../../../src/core/lib/ids.ts';
import type { JobFields } from '../../../../src/pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../../../src/pipeline/jobs/with-job-options.ts';
import { module, spec, TestCell, type ModuleSketch } from './cells.ts';

export class JobCell extends TestCell {
  readonly session = this.open('x');

  constructor() {
    super();
    this.apply({ type: 'level', level: LEVEL });
  }

  job(name: string, options: JobFields = {}, sketch: ModuleSketch = {}): RunNumber {
    const action = {
      type: 'bundle',
      bundle: 'code',
      export: TASK_EXPORT,
      sourceName: 'a',
    } as const;
    const task = {
      ...spec([module(name, [], { ...sketch, action })], name),
      bundles: { code: 'c' },
    };
    const reply = this.apply({
      type: 'submit',
      requestKey: `job-${this.state.appliedIndex}`,
      spec: withJobOptions(task, options, { name, now: this.now }),
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    const { run } = reply;
    if (options.delay !== undefined) this.apply({ type: 'waits', runs: [run] });
    return run;
  }

  /** Runs one attempt of a job. */
  finish(run: RunNumber, outcome: Outcome): void {
    this.result(run, 0, this.claim(run, 0, this.session), outcome);
  }
}
