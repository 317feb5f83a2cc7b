/** Builds runs for web UI tests from short descriptions. */
import type { RunTableJson } from '../../../src/http/views/runs.ts';
import { RunModel, type Phase } from '../../../src/web/run/run-model.ts';

export const submittedAt = Date.parse('2026-03-01T12:00:00.000Z');

export interface TestModule {
  readonly name: string;
  readonly needs?: readonly string[];
  /** The name of the `foreach` module that this item belongs to. */
  readonly itemOf?: string;
  readonly phase?: Phase;
  readonly node?: string;
  /** The start time, in ms after the run was submitted. */
  readonly from?: number;
  readonly to?: number;
  /** The part of the time between `from` and `to` that was spent fetching files. */
  readonly fetchedMs?: number;
  readonly readyAfterMs?: number;
  /** Earlier executions of the module, which failed unless they were lost. */
  readonly earlier?: readonly {
    readonly from: number;
    readonly to: number;
    readonly lostOn?: string;
  }[];
}

export function runOf(modules: readonly TestModule[]): RunModel {
  return new RunModel(tableOf(modules));
}

export function tableOf(
  modules: readonly TestModule[],
  run: Partial<RunTableJson['run']> = {},
): RunTableJson {
  const positions = new Map(modules.map(({ name }, position) => [name, position]));
  const earlier = modules.flatMap(({ earlier: list = [], node = 'anser' }, module) =>
    list.map((execution) => ({ module, node: execution.lostOn ?? node, ...execution })),
  );
  const nodes = [...new Set([...modules, ...earlier].map(({ node = 'anser' }) => node))];
  return {
    sequence: 1,
    run: { submittedAt: new Date(submittedAt).toISOString(), ...run } as RunTableJson['run'],
    params: {},
    nodes,
    failures: [],
    demands: [],
    artifacts: { count: 0, size: 0 },
    hasResults: modules.some(({ itemOf }) => itemOf !== undefined),
    past: {
      module: earlier.map(({ module }) => module),
      node: earlier.map(({ node }) => nodes.indexOf(node)),
      state: earlier.map(({ lostOn }) => (lostOn === undefined ? 'failed' : 'lost')),
      readyAfterMs: earlier.map(({ from }) => from),
      startedAfterMs: earlier.map(({ from }) => from),
      filesMs: earlier.map(() => 0),
      beganMs: earlier.map(() => 0),
      endedAfterMs: earlier.map(({ to }) => to),
    },
    modules: {
      name: modules.map(({ name }) => name),
      phase: modules.map(
        ({ phase, from }) => phase ?? (from === undefined ? 'waiting' : 'succeeded'),
      ),
      node: modules.map(({ node = 'anser', from }) =>
        from === undefined ? -1 : nodes.indexOf(node),
      ),
      attempt: modules.map(() => 1),
      startedAfterMs: modules.map(({ from = -1 }) => from),
      durationMs: modules.map(({ from = 0, to = 0, fetchedMs = 0 }) =>
        Math.max(0, to - from - fetchedMs),
      ),
      readyAfterMs: modules.map(({ from = -1, readyAfterMs = from }) => readyAfterMs),
      filesMs: modules.map(({ fetchedMs = 0 }) => fetchedMs),
      beganMs: modules.map(({ fetchedMs = 0 }) => fetchedMs),
      needs: modules.map(({ needs = [] }) => needs.map((need) => positions.get(need)!)),
      itemOf: modules.map(({ itemOf }) => (itemOf === undefined ? -1 : positions.get(itemOf)!)),
    },
  };
}
