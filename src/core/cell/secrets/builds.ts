/** Decides what the run of a followed repository may use. Its commit has no say in that. */
import type { RepositorySettings, Revision } from '../../../records/automation/repository.ts';
import { isSelected } from '../../patterns/ref-patterns.ts';

/** A pull request from the repository itself counts as its own branch, not as its base. */
export function grantedSecrets(
  { grants }: Pick<RepositorySettings, 'grants'>,
  { ref, pullRequest }: Revision,
): string[] {
  if (pullRequest?.isFork === true) return [];
  const own = pullRequest === undefined ? ref : `refs/heads/${pullRequest.head}`;
  const [, kind, name] = /^refs\/(heads|tags)\/(.+)$/s.exec(own) ?? [];
  if (name === undefined) return [];
  const given = grants.filter((one) => isSelected(kind === 'tags' ? one.tags : one.branches, name));
  return [...new Set(given.map(({ secret }) => secret))].sort();
}
