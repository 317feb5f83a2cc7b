/** Describes what `skein trigger add` has changed, where that may not be what the user meant. */
import { basename } from 'node:path';
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { paramText } from '../../../core/cell/spec/param-text.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { parseRunId } from '../../../core/cell/spec/run-id.ts';
import { jsonText } from '../../../core/lib/json-text.ts';
import { pluralize } from '../../../core/text/count.ts';
import { formatList } from '../../../core/text/list.ts';
import { repositoryFacts } from '../../../core/text/repository.ts';
import { usageError, type SkeinError } from '../../../errors.ts';
import type { TriggerJson, TriggerSummaryJson } from '../http/trigger-views.ts';
import type { Client } from '../../../client/client.ts';
import { oneLine, shortLine } from '../../../cli/output/format.ts';

const VALUE_WIDTH = 60;

export async function listTriggers(client: Client): Promise<readonly TriggerSummaryJson[]> {
  return (await client.call('GET /api/v1/triggers')).triggers;
}

/** Returns the trigger that adding this name would replace. */
export async function triggerBefore(
  client: Client,
  name: string,
  id: string | undefined,
  listed = listTriggers(client),
): Promise<TriggerJson | undefined> {
  const triggers = await listed;
  const existing = triggers.find((one) => one.name === name && (id ?? one.id) === one.id);
  return existing && client.call('GET /api/v1/triggers/{trigger}', { trigger: existing.id });
}

/** The error for a default name that would replace a trigger with another source. */
export function nameTaken({ name, on: { repository: old } }: TriggerJson): SkeinError {
  return usageError(
    `The trigger ${name} exists, and ${old ? `runs ${old.file} of ${old.url}` : 'has its own pipeline'}`,
    `Choose another name with --name, or replace it with --name ${name}.`,
  );
}

/** The error for a default name that would replace the trigger of another project. */
export function otherProject({ name, path }: TriggerJson, isOneOfAll: boolean): SkeinError {
  const add = isOneOfAll ? `Add this task alone, as FILE#${name}. ` : '';
  return usageError(
    `The trigger ${name} exists, and comes from another project${path ? `: ${oneLine(path)}` : ''}`,
    `${add}Choose another name with --name, or replace it with --name ${name}.`,
  );
}

export function outcomeText(
  before: TriggerJson | undefined,
  { name, version }: TriggerJson,
): string {
  if (before === undefined) return `Added the trigger ${name}`;
  return before.version === version
    ? `The trigger ${name} is unchanged`
    : `Updated the trigger ${name}`;
}

/** Returns one sentence for each notable difference between two versions of a trigger. */
export function changeNotes(before: TriggerJson, after: TriggerJson): string[] {
  if (before.version === after.version) return [];
  return [
    ...repositoryNotes(before, after),
    ...fileNotes(before, after),
    ...scheduleNotes(before, after),
    ...expectNotes(before, after),
    ...paramNotes(before, after),
    ...earlierRunNotes(before, after),
  ].map(oneLine);
}

/** Says which files were not read again, because their parameters were omitted. */
export function keptFileNotes(kept: Readonly<Record<string, Json>>): string[] {
  return Object.keys(kept)
    .filter((name) => {
      const files = filesOfParam(kept, name);
      return files !== undefined && files.share === undefined;
    })
    .map((name) =>
      oneLine(
        `The parameter ${name} keeps its earlier copy: ${paramText(kept, name)}. To update it, add -p ${name}=PATH.`,
      ),
    );
}

/** Says which unfinished jobs get the new code, and which keep older code. */
export function olderJobNotes({ olderJobs }: TriggerJson, isWaiting: boolean): string[] {
  const { updated = 0, executing = 0, kept = 0 } = olderJobs ?? {};
  const jobs = (count: number, verb: string): string =>
    `${count} unfinished ${pluralize(count, `job ${verb}s`, `jobs ${verb}`)}`;
  const notes: string[] = [];
  if (updated > 0) notes.push(`${jobs(updated, 'get')} the new code.`);
  if (executing > 0)
    notes.push(`Attempts that have begun continue with the older code, in ${executing} of them.`);
  if (kept === 0) return notes;
  return [
    ...notes,
    isWaiting
      ? `${jobs(kept, 'keep')} older code. A job cannot be updated if its tasks, their dependencies, input files or platform have changed, if it reads a share or a remote \`source\`, if it was resumed, or if its settings do not allow the new code.`
      : `${jobs(kept, 'keep')} older code.`,
  ];
}

function repositoryNotes(before: TriggerJson, after: TriggerJson): string[] {
  const [old, current] = [before.on.repository, after.on.repository];
  if (current === undefined) return old ? [`It no longer follows ${old.url}.`] : [];
  if (old === undefined) return ['The repository has replaced its stored pipeline.'];
  const earlier = new Map(repositoryFacts(old));
  return repositoryFacts(current)
    .filter(([label, text]) => text !== earlier.get(label))
    .map(
      ([label, text]) =>
        `${label} changed from ${earlier.get(label) || 'none'} to ${text || 'none'}.`,
    );
}

function fileNotes(before: TriggerJson, after: TriggerJson): string[] {
  // A stored trigger may have only the name of its file.
  const [old, current] =
    before.path !== undefined && after.path !== undefined
      ? [before.path, after.path]
      : [before.file, after.file];
  // Another checkout has the same file under another path.
  if (old === undefined || current === undefined || basename(old) === basename(current)) return [];
  return [`It came from ${old}, which ${current} has replaced. To keep both, add one with --name.`];
}

function scheduleNotes(before: TriggerJson, after: TriggerJson): string[] {
  const [old, current] = [before, after].map(
    ({ on }) =>
      on.schedule.map(({ cron, timezone }) => `${cron} (${timezone})`).join(', ') || 'none',
  );
  return old === current ? [] : [`The schedule changed from ${old} to ${current}.`];
}

function expectNotes(before: TriggerJson, after: TriggerJson): string[] {
  const isDropped = before.on.expectMs !== undefined && after.on.expectMs === undefined;
  return isDropped ? ['It no longer has `expect`, so it is never reported as overdue.'] : [];
}

function paramNotes(before: TriggerJson, after: TriggerJson): string[] {
  return Object.keys(before.params).flatMap((name) => {
    const [old, current] = [before, after].map(({ params }) =>
      shortLine(paramText(params, name), VALUE_WIDTH),
    );
    const wasGiven = before.given.includes(name);
    if (!Object.hasOwn(after.params, name))
      return wasGiven ? [`The parameter ${name} (${old}) is no longer set.`] : [];
    if (jsonText(before.params[name]!) === jsonText(after.params[name]!)) return [];
    return old === current ? [] : [`The parameter ${name} changed from ${old} to ${current}.`];
  });
}

function earlierRunNotes(before: TriggerJson, { on, liveRuns, olderJobs }: TriggerJson): string[] {
  if (on.repository !== undefined) return [];
  // By default, the jobs of a task do not make it skip its schedule.
  const ignoresJobs = olderJobs !== undefined && on.overlap === 'default';
  const fired = before.history.filter(({ kind }) => kind !== 'manual').map(({ runId }) => runId);
  const earlier = new Set(ignoresJobs ? fired : before.liveRuns);
  const runs = liveRuns.filter((run) => earlier.has(run));
  const ids = runs.map((run) => parseRunId(run).short);
  const overlap = on.overlap === 'default' && on.schedule.length > 0 ? 'skip' : on.overlap;
  if (ids.length === 0 || (overlap !== 'skip' && overlap !== 'queue')) return [];
  const subject = `${pluralize(ids.length, 'Run')} ${formatList(ids)} of an earlier version`;
  const effect = overlap === 'skip' ? 'new runs are skipped' : 'new runs wait';
  return [
    `${subject} ${pluralize(ids.length, 'has', 'have')} not finished, and until then ${effect}. To stop it: skein runs cancel ${ids[0]}`,
  ];
}
