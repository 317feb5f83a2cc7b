/** The run of the `items` benchmark: a list, a `foreach` over it, and a module that gathers it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ModuleSpec, RunSpec } from '../src/core/cell/spec/types.ts';
import type { ModuleContext } from '../src/ports/module-function.ts';
import type { NodeApi } from '../src/runtime/api.ts';
import { spec } from './specs.ts';

export type ListSource = 'literal' | 'output';

const CHECKS_PER_TURN = 10_000;

const numbersBelow = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
/** The value of an item. Those of 100,000 items exceed one message together. */
const textOf = (item: unknown): string => JSON.stringify(item).padStart(50, '.');

export const foreachFunctions = {
  list: ({ env }: ModuleContext) => ({ items: numbersBelow(Number(env['COUNT'])) }),
  each: ({ item }: ModuleContext) => ({ text: textOf(item) }),
  gather: async ({ needs, env }: ModuleContext) => {
    const texts = needs['each']!.outputs['text'] as readonly string[];
    if (texts.length !== Number(env['COUNT'])) throw new Error(`gathered ${texts.length} values`);
    for (const [at, text] of texts.entries()) {
      if (text !== textOf(at)) throw new Error(`the gathered value ${at} is not that of its item`);
      // This runs on the node's main thread, and must not count as one of its long turns.
      if (at % CHECKS_PER_TURN === CHECKS_PER_TURN - 1) await sleep(0);
    }
    return undefined;
  },
};

export function foreachSpec(count: number, from: ListSource): RunSpec {
  const module = (name: keyof typeof foreachFunctions, needs: number[]): ModuleSpec => ({
    ...spec(1, { type: 'registered', function: name }).modules[0]!,
    name,
    needs,
  });
  const source =
    from === 'literal'
      ? ({ type: 'list', values: numbersBelow(count) } as const)
      : ({ type: 'value', module: 0, output: 'items' } as const);
  const each = module('each', from === 'literal' ? [] : [0]);
  return {
    name: 'items',
    params: {},
    env: { COUNT: String(count) },
    bundles: {},
    modules: [
      module('list', []),
      { ...each, foreach: { source, failFast: true, parallelMax: 0 } },
      module('gather', [1]),
    ],
  };
}

/** Completes the run, and returns its duration in milliseconds. */
export async function runForeach(api: NodeApi, count: number, from: ListSource): Promise<number> {
  const began = performance.now();
  const { runId } = await api.submit(foreachSpec(count, from));
  const { phase, reason } = await api.wait(runId);
  if (phase !== 'succeeded') throw new Error(`run ${runId} ${phase}: ${reason}`);
  return performance.now() - began;
}
