/** Decides whether what an execution wrote may be cut off by a full share or disk. */
import { sharePathText, type SharePath } from '../../core/cell/spec/shares/share-path.ts';
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import { placeholderVariables } from '../../core/lib/paths/exec-item.ts';
import { isReadOnlyCommand } from '../../core/lib/read-only-programs.ts';
import type { ItemChange } from '../../ports/shares.ts';
import type { Fullness } from './share-space.ts';

/** What an execution has done on shares, and what the node has seen meanwhile. */
export interface WriteFacts {
  /** The item of `skein exec`, and what has happened to it. */
  readonly item: { readonly path: SharePath; readonly change: ItemChange } | undefined;
  /** The named results that have appeared or changed. */
  readonly written: readonly SharePath[];
  readonly shares: ReadonlyMap<string, Fullness>;
}

/** Whether a module is unable to write to a share, or its command only reads, moves or deletes. */
export function writesNothing({ invocation, container, sandbox }: ModuleSpec): boolean {
  if (container !== undefined || sandbox === true) return true;
  if (invocation === undefined) return false;
  const program = invocation.words[0]?.pieces.join('') ?? '';
  return (
    isReadOnlyCommand(program, invocation.isShell) ||
    (!invocation.isShell && /^(?:mv|rm)$/.test(program))
  );
}

/** Whether a command may remove the directory of its item, as `rm {} && rmdir {//}` does. */
export function mayRemoveDirectory({ invocation }: ModuleSpec): boolean {
  const text = invocation?.words.map(({ pieces }) => pieces.join(' ')).join(' ') ?? '';
  const removals = text.match(/\b(?:rmdir|rm\s+-\w*[rR]\w*)\s[^;&|\n]*/g) ?? [];
  return removals.some((call) => call.includes(placeholderVariables['{//}']));
}

/** Returns the shares to which the execution is known to have written. Renaming or deleting is no write. */
export function writtenShares({ item, written }: Omit<WriteFacts, 'shares'>): Set<string> {
  if (item === undefined) return new Set();
  const { path, change } = item;
  const place = change.type === 'moved' ? [{ ...path, path: change.to }] : [];
  const results = written.filter((result) => ![path, ...place].some((one) => holds(result, one)));
  const names = new Set(results.map(({ name }) => name));
  if (change.type === 'edited' || (change.type !== 'moved' && change.hasNewNeighbour))
    names.add(path.name);
  return names;
}

/**
 * Returns the share whose lack of space may have cut off a file. A share that was full all the time
 * counts only after a known write, because it can still be read. One that has filled up always
 * counts, because a command may write anywhere on it.
 */
export function blamedShare(facts: WriteFacts): string | undefined {
  const written = writtenShares(facts);
  for (const [name, fullness] of facts.shares)
    if (fullness === 'filled' || (fullness === 'full' && written.has(name))) return name;
  return undefined;
}

/** Whether a path is another one, or a directory above it. */
export function holds(outer: SharePath, inner: SharePath): boolean {
  return `${sharePathText(inner)}/`.startsWith(`${sharePathText(outer)}/`);
}
