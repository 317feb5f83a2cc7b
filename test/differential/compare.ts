/** Runs seeds in a reference tool and in Skein, and judges each one. */
import type { System } from './case.ts';
import { Reference } from './reference.ts';
import { Skein } from './skein.ts';
import { differences, formatTrace } from './trace.ts';

export interface Verdict {
  readonly seed: number;
  /**
   * `corrected` means the same as a trace that the vendor's manual has corrected. `refused` means that
   * the import needs attention, so the pipeline was not run.
   */
  readonly kind: 'same' | 'corrected' | 'explained' | 'refused' | 'different';
  /** The differences, the rule that explains them, or the importer's report. */
  readonly summary: string;
  /** The workflow, the imported pipeline and both traces. */
  readonly details: string;
}

/** @param cache The directory in which the reference tool's traces are kept. */
export async function* compareSeeds(
  system: System,
  seeds: readonly number[],
  cache?: string,
): AsyncGenerator<Verdict> {
  const reference = new Reference(system, cache);
  const skein = new Skein();
  try {
    await skein.start();
    for (const seed of seeds) yield await compareSeed(system, seed, reference, skein);
  } finally {
    await skein.stop();
  }
}

async function compareSeed(
  system: System,
  seed: number,
  reference: Reference,
  skein: Skein,
): Promise<Verdict> {
  const given = system.generate(seed);
  const expected = await reference.trace(given);
  const { pipeline, log, trace } = await skein.run(given, system.unset);
  const details = Object.entries({
    ...given.files,
    [`${given.ref.kind} ${given.ref.name}`]: JSON.stringify(given.params),
    'imported pipeline': pipeline,
    'output of Skein': log,
    'trace of the reference': formatTrace(expected),
    'trace of Skein': trace === undefined ? '' : formatTrace(trace),
  })
    .map(([title, text]) => `--- ${title}\n${text.trimEnd()}`)
    .join('\n');
  if (trace === undefined) return { seed, kind: 'refused', summary: log.trimEnd(), details };
  const found = differences(given, expected, trace);
  if (found.length === 0) {
    const { correction: summary = '' } = expected;
    return { seed, kind: summary === '' ? 'same' : 'corrected', summary, details };
  }
  const rule = system.explain?.(given, expected, trace);
  if (rule !== undefined) return { seed, kind: 'explained', summary: rule, details };
  return { seed, kind: 'different', summary: found.join('\n'), details };
}
