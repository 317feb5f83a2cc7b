/** Decides which nodes watch the directory of a file trigger, and keeps the problems they report. */
import type { FilesTrigger } from '../../../records/automation/files.ts';
import { tables } from '../../../records/tables.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { isUnlisted } from '../../../core/cell/rules/joined-nodes.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { hasLabel } from '../../../core/cell/spec/matching.ts';
import { ok, type Applied, rejected } from '../../../core/cell/spec/reply.ts';
import { shareOfTool, shareTool } from '../../../core/cell/spec/shares/share-path.ts';
import type { Capabilities } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { newRow, type Row } from '../../../core/cell/tables/table.ts';
import { decodeValue, encodeValue } from '../../../core/cell/tables/values.ts';
import { triggerRow, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { hasOneWatcher } from '../../../core/cell/spec/watched-directory.ts';

export interface FileTriggerRow {
  readonly name: string;
  readonly row: Row;
  readonly files: FilesTrigger;
}

export function fileTriggers({ tables: { triggers } }: CellState): FileTriggerRow[] {
  return [...triggers.rows].flatMap(([name, rows]) =>
    rows.flatMap((row) => {
      const { files } = triggerValueOf(row.versions[0]).on;
      return files === undefined ? [] : [{ name, row, files }];
    }),
  );
}

/** Returns the name of the share that holds the watched directory, if any. */
function shareOf({ path }: FilesTrigger): string | undefined {
  return shareOfTool(path)?.split('/')[0];
}

/** Whether a trigger asks this node to watch. A node whose share is unavailable keeps trying. */
export function selects(files: FilesTrigger, node: string, capabilities: Capabilities): boolean {
  if (hasOneWatcher(files)) return files.node === node;
  const share = shareOf(files);
  if (share !== undefined && !Object.hasOwn(capabilities.shares ?? {}, share)) return false;
  return files.labels.every((label) => hasLabel(capabilities, label));
}

/** Returns the problem that a node has reported for a trigger, or ''. */
export function watcherProblemOf(state: CellState, trigger: string, node: string): string {
  const row = state.tables.triggerWatchers.rows.get(`${trigger}/${node}`)?.[0];
  return row === undefined ? '' : decodeValue('triggerWatchers', row.versions[0].value)!.problem;
}

export interface Watchers {
  /** The names of the nodes that watch the directory. */
  readonly watching: readonly string[];
  /** What those nodes have reported, each as one clause. */
  readonly failures: readonly string[];
  /** Why the nodes that should watch do not, each as one clause. */
  readonly absences: readonly string[];
}

export function watchersOf(state: CellState, id: string, files: FilesTrigger): Watchers {
  const watching: string[] = [];
  const failures: string[] = [];
  const absences: string[] = [];
  const share = shareOf(files);
  for (const { nodeId, name, capabilities } of state.sessions.values()) {
    if (!selects(files, nodeId, capabilities)) continue;
    if (state.drained.has(nodeId)) absences.push(`${name} does not watch, because it is drained`);
    else if (capabilities.slots === 0)
      absences.push(`${name} does not watch, because it runs no modules (--slots 0)`);
    else if (share !== undefined && !Object.hasOwn(capabilities.tools, shareTool(share)))
      absences.push(`${name} does not watch, because its share ${share} is unavailable`);
    else {
      watching.push(name);
      const problem = watcherProblemOf(state, id, nodeId);
      if (problem !== '') failures.push(`${name}: ${problem}`);
    }
  }
  if (watching.length + absences.length === 0) absences.push(whyNoNode(state, files));
  return { watching: watching.sort(), failures: failures.sort(), absences: absences.sort() };
}

function whyNoNode(state: CellState, files: FilesTrigger): string {
  const { labels, node } = files;
  const share = shareOf(files);
  const needed = [
    ...(share === undefined ? [] : [`the share ${share}`]),
    ...(labels.length === 0 ? [] : [`the labels ${labels.join(', ')}`]),
  ];
  if (needed.length > 0)
    return `no node watches, because none that is online has ${needed.join(' and ')}`;
  const name = state.nodeNames.get(node as NodeId) ?? 'the node';
  const fate = isUnlisted(state, node as NodeId)
    ? 'has left the cluster; add the trigger again on the node that has the directory'
    : 'is offline';
  return `no node watches, because ${name}, on which the trigger was added, ${fate}`;
}

/**
 * Applies the log command `watcher`. A merge may bring back an old problem, which its node then
 * corrects, so a cleared one leaves no tombstone.
 */
export function reportWatcher(
  state: CellState,
  { name, row: id, node, problem }: CommandOf<'watcher'>,
): Applied {
  const key = `${id}/${node}`;
  const value = encodeValue('triggerWatchers', { problem });
  if (!key.isWellFormed() || decodeValue('triggerWatchers', value) === undefined)
    return rejected('REQUEST_INVALID', 'the report is not valid');
  const { rows } = state.tables.triggerWatchers;
  rows.delete(key);
  if (problem !== '' && triggerRow(state, name, id) !== undefined) {
    if (rows.size >= tables.triggerWatchers.keysMax)
      return rejected('LIMIT_EXCEEDED', 'too many nodes report problems');
    rows.set(key, [newRow(value, value, 0)]);
  }
  state.sharedRevision = state.appliedIndex;
  return { reply: ok, events: [] };
}

/**
 * Drops the problems and marks of removed triggers.
 * @param triggers The IDs of all triggers.
 */
export function settleWatchers(state: CellState, triggers: ReadonlySet<string>): void {
  const { triggerAlerts, triggerMarks, triggerWatchers } = state.tables;
  for (const { rows } of [triggerAlerts, triggerMarks, triggerWatchers])
    for (const key of rows.keys())
      if (!triggers.has(key.slice(0, key.indexOf('/')))) rows.delete(key);
}
