/** Works out what one round of a publisher can deliver. See src/core/cell/streams/DESIGN.md. */
import type { BlobFile } from '../../core/cell/spec/run-types.ts';
import type { SavedResult } from '../../core/cell/spec/shares/result-identity.ts';
import type {
  ReportedOutput,
  Round,
  RoundPart,
  RoundReport,
  RoundTask,
} from '../../core/cell/streams/round-report.ts';
import type { PublicationRound } from '../../ports/executor.ts';
import type { StampedFile } from '../../ports/shares.ts';

/** The files of one output of one item, at their places on the share. */
export interface LaidOutPart {
  readonly result: SavedResult;
  /** The paths below the share's root. */
  readonly paths: readonly string[];
  readonly output: string;
  /** The CID of the output's file or list. */
  readonly cid: string;
  /** It is undefined for an output that does not stream. */
  readonly part: RoundPart | undefined;
}

export interface PlannedRound {
  /** The report for a round that writes all of its files. */
  readonly report: RoundReport;
  readonly results: readonly SavedResult[];
  /** The paths that the share lacks, and that no node can supply. */
  readonly lacking: ReadonlySet<string>;
  /** The number of files that earlier rounds have written. */
  readonly writtenEarlier: number;
}

/** Returns the paths that earlier rounds have dealt with, so that this one need not look at them. */
export function settledPaths(parts: readonly LaidOutPart[]): Set<string> {
  const paths = pathsWith(parts, 'written', 'intact');
  for (const path of pathsWith(parts, 'publish', 'check', undefined)) paths.delete(path);
  return paths;
}

/** @param intact The paths at which the share has the right content. */
export function judgeRound(
  { isLast }: Round,
  parts: readonly LaidOutPart[],
  intact: ReadonlySet<string>,
): PlannedRound {
  const supplied = pathsWith(parts, 'publish', undefined);
  const isLacking = (path: string): boolean => !intact.has(path) && !supplied.has(path);
  const { missing = [], whole = [] } = Object.groupBy(parts, ({ paths }) =>
    paths.some(isLacking) ? 'missing' : 'whole',
  );
  const published = whole.filter(({ part }) => part?.task === 'publish' || part?.task === 'check');
  return {
    report: {
      isLast: isLast && missing.length === 0,
      published: published.map(reportedOutput),
      missing: missing.map(reportedOutput),
      isShareFull: false,
    },
    results: whole.map(({ result }) => result),
    lacking: new Set(missing.flatMap(({ paths }) => paths.filter(isLacking))),
    writtenEarlier: [...pathsWith(parts, 'written')].filter((path) => intact.has(path)).length,
  };
}

export function publicationRound(
  { report }: PlannedRound,
  written: readonly BlobFile[],
  compared: readonly StampedFile[],
): PublicationRound {
  return {
    isLast: report.isLast,
    written: written.map(({ cid, executable, marks }) => ({
      cid,
      mode: marks?.mode ?? (executable ? 0o755 : 0o644),
    })),
    compared: compared.map(({ path, version }) => [path, version]),
  };
}

function reportedOutput({ part, output, cid }: LaidOutPart): ReportedOutput {
  return [part!.module, output, cid];
}

function pathsWith(
  parts: readonly LaidOutPart[],
  ...tasks: (RoundTask | undefined)[]
): Set<string> {
  return new Set(parts.flatMap(({ part, paths }) => (tasks.includes(part?.task) ? paths : [])));
}
