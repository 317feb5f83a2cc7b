/** Extracts from a run's view the facts that later views must never contradict. */
import { beginsAs } from '../../src/core/cell/spec/sentences.ts';
import { Hasher } from '../../src/core/lib/hash.ts';
import type { ObservedRun } from './events.ts';

/**
 * The fields of a run's view that the linearizability check uses. The view may come from the HTTP
 * API or an in-process call.
 */
export interface ObservableRun {
  readonly phase: ObservedRun['phase'];
  readonly reason?: string;
  readonly moduleList: readonly {
    readonly phase: string;
    readonly fence: number;
    readonly generation?: number;
    readonly values: Readonly<Record<string, unknown>>;
  }[];
}

/** The cancel reasons that a merge uses when both cells have a run for the same request. */
const duplicateReasons = [
  'duplicate',
  'duplicateRemoved',
  'duplicateCancelled',
  'replacedByRerun',
] as const;

export function observeRun({ phase, reason = '', moduleList }: ObservableRun): ObservedRun {
  const isTwin = duplicateReasons.some((code) => beginsAs(reason, code, 'shown'));
  return {
    type: 'run',
    phase,
    modules: moduleList.map((module) => moduleResult(module)),
    ...(isTwin && { twin: true }),
  };
}

/**
 * Returns '' for an unfinished module. Otherwise returns its phase, the fence of the accepted
 * execution, and a hash of its values if the view includes them. Generations after the first add
 * the prefix `#N`.
 */
function moduleResult(module: ObservableRun['moduleList'][number]): string {
  const { generation = 1 } = module;
  const result = resultOf(module);
  return generation === 1 ? result : `#${generation} ${result}`;
}

function resultOf({ phase, fence, values }: ObservableRun['moduleList'][number]): string {
  if (!['succeeded', 'cached', 'failed', 'skipped', 'cancelled'].includes(phase)) return '';
  const names = Object.keys(values).sort();
  if (names.length === 0) return `${phase} ${fence}`;
  const hasher = new Hasher();
  for (const name of names) hasher.text(name).text(JSON.stringify(values[name]));
  return `${phase} ${fence} ${hasher.digest()[0].toString(16)}`;
}
