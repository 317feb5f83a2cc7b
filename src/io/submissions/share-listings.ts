/** Keeps a new run from using the listing of files that have since changed on their share. */
import { shareFilesText } from '../../core/cell/spec/shares/share-files.ts';
import { filesOnShares } from '../../core/cell/spec/shares/share-inputs.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import type { ShareAccess, ShareQuery } from '../../pipeline/files/params/param-files.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';

export interface ListingCheck {
  readonly api: RuntimeNodeApi;
  readonly shares: ShareAccess | undefined;
  readonly requestKey: string | undefined;
}

/**
 * Lists a run's files again, and describes the first change, such as "share:lab/a has changed".
 * A resent request is not checked, because it only returns the run that it has started.
 * @throws SkeinError SHARE_UNAVAILABLE
 */
export async function changeOfListing(
  spec: RunSpec,
  { api, shares, requestKey }: ListingCheck,
): Promise<string | undefined> {
  const refs = filesOnShares(spec);
  if (refs.length === 0 || shares === undefined) return undefined;
  if (requestKey !== undefined && (await api.hasRequestKey(requestKey))) return undefined;
  const now = await shares.list(
    refs.map(({ kind, share: { name, path, patterns = [], checksum = false } }): ShareQuery => ({
      name,
      path: [path, ...patterns].filter(Boolean).join('/'),
      type: kind === 'tree' ? 'files' : 'file',
      checksum,
    })),
  );
  for (const [at, { cid, share }] of refs.entries()) {
    const found = now[at]!;
    if ('cid' in found && found.cid === cid) continue;
    const isGone = 'problem' in found && found.isMissing === true;
    return `${shareFilesText(share)} has ${isGone ? 'disappeared' : 'changed'}`;
  }
  return undefined;
}

/** @throws SkeinError PARAM_INVALID, SHARE_UNAVAILABLE */
export async function refuseOldListing(spec: RunSpec, check: ListingCheck): Promise<void> {
  const change = await changeOfListing(spec, check);
  if (change !== undefined)
    throw new SkeinError('PARAM_INVALID', `${change} since this run was compiled`, {
      hint: 'Compile the pipeline again for each submission, so that it lists the current files.',
    });
}
