/** Divides a node's recent executions into equal periods, one for each bar of its chart. */
import type { ActivityJson } from '../../http/views/cluster.ts';

export const BINS = 60;

interface Bin {
  /** The average number of modules that were running. */
  running: number;
  /** A long execution of this period, preferably one that failed. */
  execution?: ActivityJson['bars'][number];
}

export function binsOf({ since, now, bars, busy }: ActivityJson, node: string): Bin[] {
  const start = Date.parse(since!);
  const binMs = (Date.parse(now!) - start) / BINS;
  const position = (time: string | null): number => (Date.parse(time!) - start) / binMs;
  const bins = Array.from({ length: BINS }, (): Bin => ({ running: 0 }));
  for (const bar of bars) {
    if (bar.node !== node) continue;
    const [from, to] = [Math.max(0, position(bar.from)), Math.min(BINS, position(bar.to))];
    for (let at = Math.floor(from); at < to; at++) {
      const bin = bins[at]!;
      bin.running += Math.min(to, at + 1) - Math.max(from, at);
      if (bin.execution?.state !== 'failed') bin.execution = bar;
    }
  }
  for (const short of busy) {
    const bin = bins[Math.floor(position(short.at))];
    if (short.node === node && bin !== undefined) bin.running += short.ms / binMs;
  }
  return bins;
}
