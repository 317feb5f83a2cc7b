/** Helpers for tests of cache keys. */
import assert from 'node:assert/strict';
import type { Json, ModuleSpec, Outcome, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { moduleName } from '../../../../src/core/cell/state/accessors.ts';
import { type ModuleRecord, type RunRecord } from '../../../../src/core/cell/state/state.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { explainCache } from '../../../../src/core/plan/explain/cache.ts';
import type { CacheHints } from '../../../../src/records/module.ts';
import { module, spec, succeeded, TestCell, type ModuleSketch } from './cells.ts';

export const command = (text: string): ModuleSketch => ({ action: { type: 'run', command: text } });
export const cached = (name: string, needs: number[] = [], more: ModuleSketch = {}): ModuleSpec =>
  module(name, needs, { cache: true, ...command(name), ...more });
export const hints = (more: Partial<CacheHints>): ModuleSketch => ({
  cacheHints: {
    reads: [],
    pipelineFile: '',
    sourceDigest: '',
    itemDigests: '',
    listParams: ['rate', 'unused'],
    ...more,
  },
});
export const tree = (cid: string, count = 1): Json => ({
  kind: 'tree',
  cid,
  name: '',
  size: 1,
  count,
});

/** A cell with one node, which runs whole pipelines. */
export class Bed {
  readonly cell: TestCell;
  readonly session: number;
  last = 0;

  constructor(cell = new TestCell()) {
    this.cell = cell;
    this.session = cell.open('a');
  }

  /** Runs a pipeline to its end, and returns the names of the modules that were executed. */
  run(
    modules: readonly ModuleSpec[],
    more: Partial<RunSpec> = {},
    execute: (module: ModuleRecord) => Partial<Outcome> = () => ({}),
  ): string[] {
    const { cell, session } = this;
    const whole = { ...spec(modules), ...more };
    const reply = cell.apply({ type: 'submit', requestKey: `key-${cell.index}`, spec: whole });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.last = reply.run;
    const run = (): RunRecord => cell.state.runs.get(reply.run)!;
    const executed: string[] = [];
    for (let ready; (ready = run().modules.find(({ phase }) => phase === 'ready'));) {
      const fence = cell.claim(reply.run, ready.index, session);
      if (fence === 0) continue;
      executed.push(moduleName(ready));
      cell.result(
        reply.run,
        ready.index,
        fence,
        { ...succeeded(), ...execute(ready) },
        { holders: [nodeId('a')] },
      );
    }
    assert.equal(run().phase, 'succeeded');
    return executed;
  }

  /** Explains a module of the last run as its code, followed by its changes. */
  explain(index: number): string[] {
    const { state } = this.cell;
    const record = this.cell.module(this.last, index);
    const { code, changes } = runToCompletion((slice) => explainCache(state, record, slice))!;
    return [code, ...changes.map(({ text }) => text.replace(/ \(.*/, ''))];
  }
}
