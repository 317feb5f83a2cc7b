/** Formats the statistics of one simulation or of a sweep. */
import type { ExemptionCounts } from '../checkers/exemptions.ts';
import { addCounts, formatExemptionTotals, formatUsedExemptions } from './exemption-report.ts';
import type { SimResult } from './run.ts';

export function formatFigures({ figures, hash }: SimResult): string {
  const { virtualMs, wallMs, faults, exemptions, ...counts } = figures;
  const speed = virtualMs / wallMs;
  const parts = [
    `virtual ${(virtualMs / 1000).toFixed(1)} s`,
    `wall ${(wallMs / 1000).toFixed(2)} s`,
    `${Math.round(speed)} virtual s per wall s`,
  ];
  for (const [name, value] of Object.entries(counts)) parts.push(`${name} ${Math.round(value)}`);
  return `${parts.join(', ')}; faults ${formatFaults(faults)}; ${formatUsedExemptions(exemptions)}; trace hash ${hash}`;
}

function formatFaults(faults: Readonly<Record<string, number>>): string {
  const fired = Object.entries(faults).filter(([, count]) => count > 0);
  return fired.map(([name, count]) => `${name} ${count}`).join(', ') || 'none';
}

/** The part of a simulation's result that a sweep keeps. */
export interface Outcome extends Pick<SimResult, 'figures' | 'violation'> {
  readonly options: { readonly seed: string };
}

/** Totals over all seeds of a sweep. */
export class Totals {
  seeds = 0;
  virtualMs = 0;
  wallMs = 0;
  runs = 0;
  results = 0;
  clientPauses = 0;
  reused = 0;
  items = 0;
  reruns = 0;
  workerResults = 0;
  staleResults = 0;
  elections = 0;
  comparisons = 0;
  claimsAhead = 0;
  unstarted = 0;
  cornered = 0;
  split = 0;
  readonly faults: Record<string, number> = {};
  exemptions: ExemptionCounts = {};
  readonly violations: { readonly seed: string; readonly invariant: string }[] = [];

  add({ options, figures, violation }: Outcome): void {
    this.seeds += 1;
    this.virtualMs += figures.virtualMs;
    this.wallMs += figures.wallMs;
    this.runs += figures.runs;
    this.results += figures.results;
    this.clientPauses += figures.clientPauses;
    this.reused += figures.reused;
    this.items += figures.items;
    this.claimsAhead += figures.claimsAhead;
    this.unstarted += figures.unstarted;
    this.reruns += figures.reruns;
    this.workerResults += figures.workerResults;
    this.staleResults += figures.staleResults;
    this.elections += figures.elections;
    this.comparisons += figures.comparisons;
    this.cornered += figures.cornered;
    if (figures.cells > 1) this.split += 1;
    for (const [name, count] of Object.entries(figures.faults))
      this.faults[name] = (this.faults[name] ?? 0) + count;
    this.exemptions = addCounts(this.exemptions, figures.exemptions);
    if (violation !== undefined)
      this.violations.push({ seed: options.seed, invariant: violation.invariant });
  }
}

/**
 * Formats the totals of a sweep.
 * @param elapsedMs Elapsed wall time. With several processes, it is less than the sum of the seeds'
 * wall times.
 */
export function formatTotals(totals: Totals, elapsedMs = totals.wallMs): string {
  const {
    seeds,
    virtualMs,
    runs,
    results,
    clientPauses,
    reused,
    items,
    claimsAhead,
    unstarted,
    reruns,
    workerResults,
    staleResults,
    elections,
    cornered,
    split,
    violations,
  } = totals;
  const list = violations.map(({ seed, invariant }) => `${seed} (${invariant})`).join(', ');
  return [
    `seeds ${seeds}, virtual ${(virtualMs / 3_600_000).toFixed(2)} h, wall ${(elapsedMs / 1000).toFixed(1)} s, ${Math.round(virtualMs / elapsedMs)} virtual s per wall s`,
    `runs ${runs}, results ${results}, foreach items ${items}, claims ahead ${claimsAhead} (${unstarted} ended unstarted), reused ${reused}, reruns ${reruns}, results of HTTP workers ${workerResults} (and ${staleResults} stale), client pauses ${clientPauses}, elections ${elections}, state comparisons ${totals.comparisons}, liveness not checked: several cells ${split}, quorum lost ${cornered}; faults ${formatFaults(totals.faults)}`,
    formatExemptionTotals(totals.exemptions),
    violations.length === 0 ? 'violations none' : `violations ${violations.length}: ${list}`,
  ].join('\n');
}
