/**
 * Keeps a repeated item of `skein exec` from finding its own half-written result on a share, which a
 * command such as `ffmpeg -n` would take for a finished one. See src/features/shares/DESIGN.md.
 */
import { execRowOf } from '../../core/cell/spec/lists/exec-rows.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import {
  isSharePath,
  readSharePath,
  sharePathText,
  type SharePath,
} from '../../core/cell/spec/shares/share-path.ts';
import type { ModuleError, Outcome } from '../../core/cell/spec/types.ts';
import { expandPlaceholders } from '../../core/lib/paths/exec-item.ts';
import type { Execution } from '../../ports/executor.ts';
import type {
  BegunResult,
  EndedResult,
  ResultMarks,
  ResultPath,
  ResultWriter,
} from '../../ports/shares.ts';

const KEEP_ADVICE =
  'if a file must outlast an attempt, rename it back and name it with --keep-file, which `skein exec --resume` accepts too';

export interface NamedResults {
  readonly writer: ResultWriter;
  readonly item: SharePath;
  readonly markers: readonly ResultPath[];
  readonly results: readonly SharePath[];
  /** Each marker with one of the results of its step, as texts. */
  readonly guards: readonly (readonly [marker: string, result: string])[];
  /** The checkpoints from which a program may continue a result, by that result as a text. */
  readonly checkpoints: ReadonlyMap<string, readonly SharePath[]>;
}

/** Returns the files on this node's shares that the command names through its item. */
export function namedResultsOf(
  { spec, item, runId, fence }: Execution,
  own: SharePath,
  marks: Pick<ResultMarks, 'locate'>,
): NamedResults | undefined {
  const declared = spec.invocation?.shareResults;
  const row = execRowOf(item?.value);
  if (declared === undefined || row === undefined) return undefined;
  const argument = sharePathText(own);
  const locate = (template: string): SharePath[] => {
    const text = withoutParents(expandPlaceholders(template, { argument, number: row.number }));
    const path = isSharePath(text) ? readSharePath(text) : marks.locate(text);
    const isFile = path !== undefined && 'name' in path && path.path !== '';
    return isFile && sharePathText(path) !== argument ? [path] : [];
  };
  const continued = declared.continued ?? [];
  const steps = (declared.markers ?? []).map((step) => {
    const more = continued.filter((result) => result.markers.includes(step.path));
    return { ...step, results: [...step.results, ...more.map(({ path }) => path)] };
  });
  const markers = steps.flatMap(({ path, isKept }) =>
    locate(path).map((marker): ResultPath => ({ ...marker, stays: isKept ? 'always' : 'ifEmpty' })),
  );
  const named = [
    ...declared.paths,
    ...steps.flatMap(({ results }) => results),
    ...continued.map(({ path }) => path),
  ].flatMap(locate);
  const results = [...new Map(named.map((path) => [sharePathText(path), path])).values()];
  const guards = steps.flatMap((step) =>
    locate(step.path).flatMap((marker) =>
      step.results
        .flatMap(locate)
        .map((path) => [sharePathText(marker), sharePathText(path)] as const),
    ),
  );
  const writer = { batch: declared.batch, item: row.number, execution: `${runId} ${fence}` };
  const checkpoints = new Map(
    continued.flatMap((result) =>
      locate(result.path).map((path) => [sharePathText(path), result.checkpoints.flatMap(locate)]),
    ),
  );
  if (markers.length + results.length === 0) return undefined;
  return { writer, item: own, markers, results, guards, checkpoints };
}

/** A result whose marker has appeared is finished. Its step is skipped, so renaming it would lose it. */
export function resultsAfter(
  markers: readonly BegunResult[],
  { results, guards }: NamedResults,
): ResultPath[] {
  const appeared = markers.flatMap(({ path, finding }) =>
    finding.type === 'left' ? sharePathText(path) : [],
  );
  const finished = guards.flatMap(([marker, result]) => (appeared.includes(marker) ? result : []));
  return results.map((path) =>
    finished.includes(sharePathText(path)) ? { ...path, stays: 'always' } : path,
  );
}

/** Resolves the `..` in a path such as `{//}/../small/{/}`. */
function withoutParents(text: string): string {
  const parts: string[] = [];
  for (const part of text.split('/'))
    if (part === '..' && parts.length > 1) parts.pop();
    else if (part !== '.') parts.push(part);
  return parts.join('/');
}

/** Refuses to start a command that would find a file which is known to be half written. */
export function stuckResultError(begun: readonly BegunResult[]): ModuleError | undefined {
  for (const { path, finding } of begun)
    if (finding.type === 'stuck') {
      const message = `an unfinished execution of this item has left ${sharePathText(path)}, which cannot be renamed (${finding.reason}); remove the file, and run the item again`;
      return { code: 'MODULE_INPUT', message };
    }
  return undefined;
}

/** Returns what the user must know about the files that the command found. */
export function resultWarnings(begun: readonly BegunResult[], isFirst: boolean): string[] {
  const renamed = begun.flatMap(({ path, finding }) =>
    finding.type === 'renamed'
      ? sentence('resultRenamed', { file: sharePathText(path), name: finding.name })
      : [],
  );
  const doubtful = begun.flatMap(({ path, finding }) => {
    const isDoubtful = finding.type === 'doubtful' || (finding.type === 'unmarkable' && !isFirst);
    return isDoubtful ? sentence('resultDoubtful', { file: sharePathText(path) }) : [];
  });
  return renamed.length === 0 ? doubtful : [[...renamed, KEEP_ADVICE].join('; '), ...doubtful];
}

/** Adds warnings to an outcome. A failure has no remark, so its message gets them. */
export function withResultWarnings(outcome: Outcome, warnings: readonly string[]): Outcome {
  if (warnings.length === 0) return outcome;
  const { error, remark } = outcome;
  if (error !== null)
    return { ...outcome, error: { ...error, message: [error.message, ...warnings].join('; ') } };
  const warning = sentence('warning', { warning: warnings.join('; ') });
  return { ...outcome, remark: [warning, remark ?? []].flat().join('; ') };
}

/** Fails an execution that was thought lost, if its successor has renamed the file that it wrote. */
export function supersededError(ended: readonly EndedResult[]): ModuleError | undefined {
  const taken = ended.find(({ isSuperseded }) => isSuperseded);
  return (
    taken && {
      code: 'MODULE_INPUT',
      message: `another execution of this item renamed ${sharePathText(taken.path)} while this one was writing it`,
    }
  );
}
