/** What a view of a run says that must never be taken back. */
import { beginsAs } from '../../src/core/cell/spec/sentences.ts';
import { Hasher } from '../../src/core/lib/hash.ts';
import type { RunSeen } from './events.ts';

/** The part of a run's view, over HTTP or in the process, that the specification speaks of. */
export interface RunShown {
  readonly phase: RunSeen['phase'];
  readonly reason?: string;
  readonly moduleList: readonly {
    readonly phase: string;
    readonly fence: number;
    readonly generation?: number;
    readonly values: Readonly<Record<string, unknown>>;
  }[];
}

/** The reasons for which a merge cancels a run because of its duplicate. */
const duplicateReasons = ['duplicate', 'duplicateRemoved', 'duplicateCancelled'] as const;

export function runSeen({ phase, reason = '', moduleList }: RunShown): RunSeen {
  const isTwin = duplicateReasons.some((code) => beginsAs(reason, code, 'shown'));
  return {
    type: 'run',
    phase,
    modules: moduleList.map(moduleResult),
    ...(isTwin && { twin: true }),
  };
}

/** In later generations `#` and which one before it. '' while open, else phase, fence of the execution that counts, and a hash of its values unless they are (or were) left out. */
function moduleResult(module: RunShown['moduleList'][number]): string {
  const { generation = 1 } = module;
  const result = resultOf(module);
  return generation === 1 ? result : `#${generation} ${result}`;
}

function resultOf({ phase, fence, values }: RunShown['moduleList'][number]): string {
  if (!['succeeded', 'cached', 'failed', 'skipped', 'cancelled'].includes(phase)) return '';
  const names = Object.keys(values).sort();
  if (names.length === 0) return `${phase} ${fence}`;
  const hasher = new Hasher();
  for (const name of names) hasher.text(name).text(JSON.stringify(values[name]));
  return `${phase} ${fence} ${hasher.digest()[0].toString(16)}`;
}
