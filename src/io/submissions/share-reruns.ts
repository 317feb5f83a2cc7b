/** Keeps a rerun from using the listing of files that have since changed on their share. */
import { filesOfParam } from '../../core/cell/spec/files.ts';
import { filesOfRow, submittedRows } from '../../core/cell/spec/lists/rows.ts';
import { shareFilesText } from '../../core/cell/spec/shares/share-files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { ShareAccess, ShareQuery } from '../../pipeline/files/param-files.ts';
import type { NodeApi } from '../../runtime/api.ts';

export interface OutdatedRun {
  readonly spec: RunSpec;
  /** The error for a rerun that cannot compile the pipeline again. */
  readonly refusal: SkeinError;
}

/** Lists a run's files again. Returns undefined if its stored specification can be rerun. */
export async function outdatedRun(
  api: NodeApi,
  shares: ShareAccess | undefined,
  run: string,
): Promise<OutdatedRun | undefined> {
  if (shares === undefined) return undefined;
  const spec = await api.spec(run).catch((error: unknown) => {
    // The rerun reports a missing specification itself, and an older leader has no shares.
    const codes = ['RUN_SPEC_GONE', 'REQUEST_INVALID', 'VERSION_MISMATCH'] as const;
    if (codes.some((code) => isSkeinError(error, code))) return undefined;
    throw error;
  });
  if (spec === undefined) return undefined;
  const refs = [
    ...Object.keys(spec.params).map((name) => filesOfParam(spec.params, name)),
    ...spec.modules
      .flatMap(submittedRows)
      .flatMap(filesOfRow)
      .map(({ ref }) => ref),
  ].flatMap((ref) => (ref?.share ? { ...ref, share: ref.share } : []));
  if (refs.length === 0) return undefined;
  const now = await shares.list(
    refs.map(({ kind, share: { name, path, patterns = [], checksum = false } }): ShareQuery => ({
      name,
      path: [path, ...patterns].filter(Boolean).join('/'),
      type: kind === 'tree' ? 'files' : 'file',
      checksum,
    })),
  );
  const changed = refs[now.findIndex((ref, at) => 'problem' in ref || ref.cid !== refs[at]!.cid)];
  if (changed === undefined) return undefined;
  const { shortId, phase } = await api.summary(run);
  if (!isRunFinal(phase))
    throw new SkeinError(
      'RUN_LIVE',
      `run ${shortId} has not finished yet; only finished runs can be rerun`,
    );
  const command = spec.modules[0]?.invocation
    ? 'skein exec --resume'
    : `skein run FILE --resume ${shortId}`;
  const refusal = new SkeinError(
    'PARAM_INVALID',
    `${shareFilesText(changed.share)} has changed since run ${shortId}, so the run cannot be repeated as it was`,
    {
      hint: `To use the current files and keep the results that are still valid, run \`${command}\`.`,
    },
  );
  return { spec, refusal };
}

/** Whether a pipeline that was compiled again adds no work that the earlier run had left out. */
export function hasSameModules(earlier: RunSpec, again: RunSpec): boolean {
  const outline = ({ modules }: RunSpec): string =>
    JSON.stringify(
      modules.map(({ name, condition, foreach }) => [
        name,
        condition?.under,
        foreach?.source.type === 'list' && foreach.source.values.length,
      ]),
    );
  return outline(earlier) === outline(again);
}
