/** What a run did, and how two runs of the same workflow are compared. */
import { existsSync, readFileSync } from 'node:fs';
import type { Case } from './case.ts';

export interface Trace {
  /**
   * The lines that the steps appended to the file `$TRACE`. The first word of a line is its lane:
   * `JOB`, or `JOB[COMBINATION]` for a matrix. Lanes may run concurrently.
   */
  readonly lines: readonly string[];
  /** `succeeded`, `failed`, or `blocked` by a manual job. For Skein, it may also say why the run did not finish. */
  readonly result: string;
  /** The phases of the jobs, in Skein's words. Only those that the reference lists are compared. */
  readonly jobs?: Readonly<Record<string, string>>;
  /** The rule of the vendor's manual by which the reference tool's own run was corrected, if any. */
  readonly correction?: string;
}

export function readLines(traceFile: string): string[] {
  return existsSync(traceFile) ? readFileSync(traceFile, 'utf8').split('\n').slice(0, -1) : [];
}

/** Returns one sentence for each way in which Skein's trace differs from the reference. */
export function differences({ needs }: Case, reference: Trace, skein: Trace): string[] {
  const found: string[] = [];
  const compare = (what: string, expected = 'nothing', actual = 'nothing'): boolean => {
    if (expected !== actual) found.push(`${what}: expected ${expected}, got ${actual}`);
    return expected === actual;
  };
  compare('the result', reference.result, skein.result);
  for (const [job, phase] of Object.entries(reference.jobs ?? {}))
    compare(`job ${job}`, phase, skein.jobs?.[job]);
  const expected = Map.groupBy(reference.lines, laneOf);
  const actual = Map.groupBy(skein.lines, laneOf);
  for (const lane of new Set([...expected.keys(), ...actual.keys()])) {
    const [wanted = [], got = []] = [expected.get(lane), actual.get(lane)];
    for (let at = 0; at < Math.max(wanted.length, got.length); at++)
      if (!compare(`line ${at + 1} of ${lane}`, wanted[at], got[at])) break;
  }
  const order = skein.lines.map((line) => laneOf(line).replace(/\[.*/, ''));
  for (const [job, earlier] of Object.entries(needs))
    for (const other of earlier)
      if (order.includes(job) && order.indexOf(job) < order.lastIndexOf(other))
        found.push(`${job} started before ${other} had finished`);
  return found;
}

/** Formats a trace with the lines of each lane together. */
export function formatTrace({ lines, result, jobs = {} }: Trace): string {
  return [
    ...lines.toSorted((a, b) => laneOf(a).localeCompare(laneOf(b))),
    ...Object.entries(jobs).map(([job, phase]) => `job ${job}: ${phase}`),
    `result: ${result}`,
  ].join('\n');
}

function laneOf(line: string): string {
  return line.split(' ', 1)[0]!;
}
