/** What the leader asks of one round of a publisher, and what its node reports. */
import { isRecord } from '../../../records/json.ts';
import { plainValues, type OutputValues } from '../../lib/values/output-values.ts';

/**
 * What a round does with the files of one item's output.
 * - `publish`: writes them, unless the share has them.
 * - `check`: only compares them, because an earlier run has published them and they are spent.
 * - `written`, `intact`: nothing, because an earlier round has written them, or found them there.
 */
export const roundTasks = ['publish', 'check', 'written', 'intact'] as const;
export type RoundTask = (typeof roundTasks)[number];

export interface RoundPart {
  /** The position of the item in the run. */
  readonly module: number;
  readonly task: RoundTask;
}

export interface Round {
  /** Whether the round ends the module. It then has all inputs, as a publisher without rounds does. */
  readonly isLast: boolean;
  /** For each of the publisher's inputs, a part for each reference. It is empty if none streams. */
  readonly parts: ReadonlyArray<readonly RoundPart[]>;
}

/** Names files by their content, so that a report cannot apply to a newer result of the item. */
export type ReportedOutput = readonly [module: number, output: string, cid: string];

export type RoundReport = {
  /** Whether the module's work is complete. */
  readonly isLast: boolean;
  /** The outputs that are now on the share, and synced. */
  readonly published: readonly ReportedOutput[];
  /** The spent outputs that the share no longer has. */
  readonly missing: readonly ReportedOutput[];
  readonly isShareFull: boolean;
};

/** The output value that carries the report. The reducer removes it, and no pipeline can name it. */
export const ROUND_OUTPUT = '#round';

/** Returns undefined if the values have no valid report. */
export function readRoundReport(values: OutputValues): RoundReport | undefined {
  const report = plainValues(values)[ROUND_OUTPUT];
  if (!isRecord(report)) return undefined;
  const { isLast, published, missing, isShareFull } = report;
  if (!isOutputList(published) || !isOutputList(missing)) return undefined;
  return { isLast: isLast === true, published, missing, isShareFull: isShareFull === true };
}

function isOutputList(value: unknown): value is readonly ReportedOutput[] {
  const isOutput = (one: unknown): boolean =>
    Array.isArray(one) &&
    Number.isInteger(one[0]) &&
    typeof one[1] === 'string' &&
    typeof one[2] === 'string';
  return Array.isArray(value) && value.every(isOutput);
}
