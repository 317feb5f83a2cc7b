/** The run of the `items` benchmark: a list, a `foreach` over it, and a module that gathers it. */
import type { ModuleSpec, RunSpec } from '../src/core/cell/spec/types.ts';
import type { ModuleContext } from '../src/ports/module-function.ts';
import type { NodeApi } from '../src/runtime/api.ts';
import { spec } from './specs.ts';

export type ListSource = 'literal' | 'output';

const numbersBelow = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
/** The value of an item. Those of 100,000 items exceed one message together. */
const textOf = (item: unknown): string => JSON.stringify(item).padStart(50, '.');

export const foreachFunctions = {
  list: ({ env }: ModuleContext) => ({ items: numbersBelow(Number(env['COUNT'])) }),
  each: ({ item }: ModuleContext) => ({ text: textOf(item) }),
  gather: ({ needs, env }: ModuleContext) => {
    const texts = needs['each']!.outputs['text'] as readonly string[];
    if (texts.length !== Number(env['COUNT']) || texts.some((text, at) => text !== textOf(at)))
      throw new Error('the gathered values are not those of the items');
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
