/** Lists the paths at which an item on a share may leave a half-written result. */
import { posix } from 'node:path';
import { SHARE_RESULTS_MAX } from '../../../core/cell/spec/limits.ts';
import { isSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import { placeholderVariables } from '../../../core/lib/paths/exec-item.ts';
import { readCommand } from './command/read-command.ts';
import { hasPlaceholder } from './inputs/placeholders.ts';
import type { Invocation } from './invocation.ts';

/** These placeholders are paths on the share. */
const STARTS_AT_ITEM = /^\{(?:\.|\/\/)?\}/;

/**
 * Returns the paths with placeholders that may be on a share. Guessed ones count too, because a node
 * renames only a file that has appeared since the item started.
 */
export function shareResultsOf(
  invocation: Pick<Invocation, 'words' | 'isShell' | 'env'>,
): string[] {
  const ofItem = Object.entries(placeholderVariables).map(([text, name]) => [name, text] as const);
  const { paths } = readCommand(invocation, new Map([...ofItem, ...invocation.env]));
  const templates = paths
    .map(({ path }) => path)
    .filter((path) => path !== '{}' && hasPlaceholder(path))
    .filter((path) => STARTS_AT_ITEM.test(path) || posix.isAbsolute(path) || isSharePath(path));
  return [...new Set(templates)].slice(0, SHARE_RESULTS_MAX);
}
