/** Finds the name of a followed repository's pipeline, which only its commits contain. */
import { triggerValueOf } from '../../../../core/cell/occasions/rows.ts';
import { supports } from '../../../../core/cell/spec/level.ts';
import type { CellState, RunRecord } from '../../../../core/cell/state/state.ts';
import type { Row } from '../../../../core/cell/tables/table.ts';

/**
 * Returns the name of the trigger's latest run, or undefined if it follows no repository or has no
 * run. A pull request only proposes a name, so other runs go first, and a fork's never counts.
 */
export function pipelineNameOf(state: CellState, row: Row): string | undefined {
  const isFollowed = triggerValueOf(row.versions[0]).on.repository !== undefined;
  if (!isFollowed || !supports(state.level, 'repositoryAlerts')) return undefined;
  let best: RunRecord | undefined;
  for (const run of state.runs.values()) {
    const { trigger, build } = run.spec.occasion ?? {};
    if (trigger !== row.id || build === undefined || build.revision.pullRequest?.isFork) continue;
    if (best === undefined || isBetterSource(run, best)) best = run;
  }
  return best?.spec.name;
}

/** The best source is first. A problem run has inherited its name, and may outlast its source. */
const SOURCES = ['push', 'pullRequest', 'problem'] as const;

function sourceOf({ spec }: RunRecord): (typeof SOURCES)[number] {
  const { role, revision } = spec.occasion!.build!;
  if (role !== 'pipeline') return 'problem';
  return revision.pullRequest === undefined ? 'push' : 'pullRequest';
}

function isBetterSource(run: RunRecord, other: RunRecord): boolean {
  const lead = SOURCES.indexOf(sourceOf(other)) - SOURCES.indexOf(sourceOf(run));
  return lead === 0 ? run.number > other.number : lead > 0;
}
