/** Provides `git.ref-key`, which gives each repository and ref its own concurrency group. */
import { createHash } from 'node:crypto';
import { gitValues, REF_KEY } from '../../expressions/git-values.ts';
import { literal, namesOf, renamedTemplate } from '../../expressions/renaming.ts';
import type { GitReader } from '../../git/reader.ts';
import { GitFailure } from '../../git/run-git.ts';
import type { Pipeline } from '../../model.ts';

/** This leaves half of a group's name to the user. */
const LABEL_LENGTH_MAX = 50;
const DIGEST_LENGTH = 12;

/** Returns the properties of `git` that the name of a pipeline's concurrency group reads. */
function gitNamesOfGroup({ concurrency }: Pipeline): string[] {
  return namesOf(concurrency?.group ?? '')
    .filter(({ context }) => context === 'git')
    .flatMap(({ path }) => path.slice(0, 1));
}

/**
 * Replaces `git.ref-key` with its value. If the repository or the ref is unknown, that is the run's
 * ID, so that unrelated runs never share a group.
 * @param url The URL of a followed repository or a remote `source`.
 */
export async function withRefKey(
  pipeline: Pipeline,
  reader: GitReader,
  url: string | undefined,
  warn: ((warning: string) => void) | undefined,
): Promise<Pipeline> {
  const { concurrency } = pipeline;
  if (concurrency === null || !gitNamesOfGroup(pipeline).includes(REF_KEY)) return pipeline;
  const key = await readRefKey(reader, url).catch((error: unknown) => {
    if (!(error instanceof GitFailure)) throw error;
    warn?.(`\`git.${REF_KEY}\` is unique to this run, because ${error.message}`);
    return undefined;
  });
  const text = key === undefined ? 'run.id' : `(${literal(key)})`;
  const group = renamedTemplate(concurrency.group, (context, [name]) =>
    context === 'git' && name === REF_KEY ? { text, parts: 1 } : undefined,
  );
  return { ...pipeline, concurrency: { ...concurrency, group } };
}

async function readRefKey(reader: GitReader, url: string | undefined): Promise<string | undefined> {
  const facts = await reader.read(new Set(['repository']));
  if (facts === undefined) return undefined;
  const { repository = '' } = facts;
  const source = url ?? repository;
  const ref = String(gitValues(facts)['ref']);
  if (source === '' || ref === '') return undefined;
  // The label alone is not unique, because it is shortened and group names ignore case.
  const label = `${repository}@${ref.replace(/^refs\/(?:heads\/)?/, '')}`;
  const digest = createHash('sha256')
    .update(JSON.stringify([source, ref]))
    .digest('hex');
  return `${label.slice(0, LABEL_LENGTH_MAX).toWellFormed()}-${digest.slice(0, DIGEST_LENGTH)}`;
}
