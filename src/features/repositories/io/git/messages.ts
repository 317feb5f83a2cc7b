/** Rewrites the compiler's messages for someone who knows the repository, but not the node. */
import path from 'node:path';
import type { SkeinError } from '../../../../errors.ts';
import type { Problem } from '../../../../pipeline/text/problems.ts';
import { BUILD_PROBLEM_LENGTH_MAX } from '../../../../records/automation/repository.ts';

/** Makes the paths in a message relative to the checkout. */
export function relativeTo(root: string, message: string): string {
  const prefix = root + path.sep;
  // `quote` keeps only the end of a long path.
  const shortened = (whole: string, end: string): string => {
    for (let at = 0; at < root.length; at++)
      if (end.startsWith(prefix.slice(at))) return end.slice(prefix.length - at);
    return whole;
  };
  return message
    .replaceAll(/\/\u2026([^`]*)/g, shortened)
    .replaceAll(prefix, '')
    .replaceAll(root, 'the repository')
    .replaceAll(path.dirname(root), '..');
}

/** The first line becomes the commit's status, so it names a place and not a number of problems. */
export function problemText(
  root: string,
  { message, data: { hint, problems } }: SkeinError,
): string {
  const listed = message.replace(/^\d+ problems? in .*\n\n/, '');
  const text =
    suggestionFirst(listed, problems as readonly Problem[] | undefined) +
    (typeof hint === 'string' ? `\n${hint}` : '');
  return relativeTo(root, text).slice(0, BUILD_PROBLEM_LENGTH_MAX).toWellFormed();
}

/** Leads with the first problem that has a suggestion, because a misspelled key causes others. */
function suggestionFirst(listed: string, problems: readonly Problem[] = []): string {
  const paragraphs = listed.split('\n\n');
  const at = problems.findIndex(({ hint }) => hint !== '');
  if (at === -1 || paragraphs.length !== problems.length) return listed;
  return [paragraphs[at], ...paragraphs.toSpliced(at, 1)].join('\n\n');
}
