/** The words for waiting runs and failing schedules that the command line and the web UI share. */

/** One request may ask why this many runs wait. Their IDs have to fit into a URL. */
export const RUNS_ASKED_MAX = 100;

/** The module that waits for a job's `delay`. No task has a space in its name. */
export const DELAY_MODULE = 'job delay';

export function waitHeading({ blocked }: { readonly blocked: boolean }): string {
  return blocked ? 'Blocked' : 'Waiting';
}

/** Indexes groups of waiting runs by the IDs of their runs. */
export function waitsByRun<Group extends { readonly runs: readonly { readonly runId: string }[] }>(
  groups: readonly Group[],
): ReadonlyMap<string, Group> {
  return new Map(groups.flatMap((group) => group.runs.map(({ runId }) => [runId, group] as const)));
}

/** Describes a schedule whose latest runs failed. The text follows its name. */
export function failingText({ count }: { readonly count: number }): string {
  return count === 1 ? 'its last run failed' : `its last ${count} runs failed`;
}
