/** Summarises one random simulation for a reader who does not know its internal counters. */
import { grouped, groupedCount } from '../../src/core/text/count.ts';
import { formatDuration } from '../../src/core/text/duration.ts';
import type { SimResult } from './run.ts';

/** Returns the lines that describe a seed without a violation. */
export function summarizeSeed({ options, figures, hash }: SimResult): string[] {
  const { virtualMs, wallMs, runs, executions, results, elections, configChanges } = figures;
  const counts = Object.values(figures.faults).filter((count) => count > 0);
  const faults = counts.reduce((sum, count) => sum + count, 0);
  const rows = {
    seed: `${options.seed}: ${groupedCount(options.nodes, 'node')} for ${formatDuration(Math.round(virtualMs))}, simulated in ${formatDuration(Math.round(wallMs))}`,
    faults: faults === 0 ? 'none' : `${grouped(faults)} of ${groupedCount(counts.length, 'kind')}`,
    cluster: `${groupedCount(elections, 'election')}, ${groupedCount(configChanges, 'membership change')}`,
    work: `${groupedCount(runs, 'run')}, ${groupedCount(executions, 'execution')}, ${groupedCount(results, 'recorded result')}`,
    result: `✓ no invariant was violated; trace hash ${hash}`,
    more: '--trace prints every event, and --verbose all options and counters',
  };
  return Object.entries(rows).map(([label, text]) => `${label.padEnd(10)} ${text}`);
}
