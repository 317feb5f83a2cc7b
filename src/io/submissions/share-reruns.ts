/** Keeps a rerun from using the listing of files that have since changed on their share. */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isRunFinal } from '../../core/cell/state/state.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { changeOfListing, type ListingCheck } from './share-listings.ts';

export interface OutdatedRun {
  readonly spec: RunSpec;
  /** The error for a rerun that cannot compile the pipeline again. */
  readonly refusal: SkeinError;
}

/** Lists a run's files again. Returns undefined if its stored specification can be rerun. */
export async function outdatedRun(
  run: string,
  check: ListingCheck,
): Promise<OutdatedRun | undefined> {
  const { api, shares } = check;
  if (shares === undefined) return undefined;
  const spec = await api.spec(run).catch((error: unknown) => {
    // The rerun reports a missing specification itself.
    if (isSkeinError(error, 'RUN_SPEC_GONE')) return undefined;
    throw error;
  });
  if (spec === undefined) return undefined;
  const change = await changeOfListing(spec, check);
  if (change === undefined) return undefined;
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
    `${change} since run ${shortId}, so the run cannot be repeated as it was`,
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
      modules
        .filter(({ wait }) => wait?.isDelay !== true)
        .map(({ name, condition, foreach }) => [
          name,
          condition?.under,
          foreach?.source.type === 'list' && foreach.source.values.length,
        ]),
    );
  return outline(earlier) === outline(again);
}
