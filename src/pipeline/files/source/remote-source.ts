/** Provides the source files of a pipeline whose `source` names a remote repository. */
import path from 'node:path';
import type { Json } from '../../../records/json.ts';
import { SkeinError } from '../../../errors.ts';
import { withCheckout, type Checkout, type CheckoutRequest } from '../../git/remote-checkout.ts';
import { GitFailure, isWithin, realOf, recordsOf, runGit } from '../../git/run-git.ts';
import type { Pipeline } from '../../model.ts';
import { quote } from '../../text/problems.ts';
import { findSource, type FoundSource } from './find-source.ts';
import { clashText, findClashes, foldedPath, withParents } from '../name-clashes.ts';
import type { BlobPlace } from '../params/param-files.ts';
import { SourceProblem } from './source-problem.ts';
import { putTree } from '../params/submit-files.ts';
import { selectionsOf } from '../../fields/module/source.ts';

/** What to fetch instead of the pipeline's `ref`, and how. The URL is always the pipeline's. */
export type FetchOptions = Partial<Omit<CheckoutRequest, 'url' | 'depth' | 'hasBase'>>;

/**
 * Calls `use` with a checkout of the pipeline's remote repository.
 * @throws SkeinError SOURCE_FETCH_FAILED
 */
export async function withRemoteSource<T>(
  { remote, gitDepth = 1, gitBase }: Pipeline,
  options: FetchOptions,
  use: (checkout: Checkout) => Promise<T>,
): Promise<T> {
  const { url, ref } = remote!;
  const request = { ref, ...options, url, depth: gitDepth, hasBase: gitBase };
  try {
    return await withCheckout(request, use);
  } catch (error) {
    if (!(error instanceof GitFailure)) throw error;
    throw new SkeinError(
      'SOURCE_FETCH_FAILED',
      `cannot fetch ${request.commit?.slice(0, 12) ?? request.ref} from ${url}: ${error.message}`,
      { hint: 'Check the URL, the ref and the credential. Then run or deliver it again.' },
    );
  }
}

/**
 * Finds the source files in a fetched checkout. A symlink in the repository must not lead a path
 * to other files of this machine.
 * @throws SourceProblem
 */
export async function findInCheckout(
  patterns: readonly string[],
  checkout: string,
  directory = checkout,
): Promise<FoundSource> {
  const found = await findSource(patterns, directory, { isFetched: true });
  const folders = new Set(Array.from(found.files.values(), ({ file }) => path.dirname(file)));
  for (const folder of folders)
    if (!isWithin(realOf(folder) ?? folder, checkout))
      throw new SourceProblem(
        `includes ${quote(path.relative(checkout, folder))}, which a symlink places outside the repository`,
      );
  await refuseMergedNames(found, checkout);
  return found;
}

/** git checks out only one of two files that the disk cannot tell apart, and still succeeds. */
async function refuseMergedNames(
  { root, files, links }: FoundSource,
  checkout: string,
): Promise<void> {
  const tracked = recordsOf(await runGit(root, ['ls-files', '-z']), '\0');
  const clashes = await findClashes(path.join(checkout, '.git'), tracked);
  if (clashes.length === 0) return;
  const sent = new Set(Array.from(withParents([...files.keys(), ...links.keys()]), foldedPath));
  const clash = clashes.find(([where]) => sent.has(foldedPath(where!)));
  if (clash !== undefined)
    throw new SourceProblem(
      `includes ${clashText(clash)}, which the disk that the repository was fetched to cannot tell apart`,
      'rename one, exclude both, or set TMPDIR to a disk that tells them apart',
    );
}

/** Returns empty source directories for a preview, which fetches nothing. */
export async function unfetchedSources(
  { modules }: Pipeline,
  place: BlobPlace | undefined,
): Promise<Record<string, Json>> {
  if (place === undefined) return {};
  const empty = { ...(await putTree({ files: [], folders: [] }, place)) };
  return Object.fromEntries(selectionsOf(modules).map(({ param }) => [param, empty]));
}
