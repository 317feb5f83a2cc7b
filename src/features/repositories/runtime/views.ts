/** Answers the queries about followed repositories. */
import { repositoryStateOf } from '../core/build-queue.ts';
import { baselineRef, knownRef, repositoryOf } from '../core/known-refs.ts';
import { progressOf } from '../../triggers/core/occasions/progress.ts';
import { triggerRow } from '../../../core/cell/occasions/rows.ts';
import { isForkBuild } from '../../../core/cell/secrets/builds.ts';
import { findRun } from '../../../core/cell/state/accessors.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import type { KnownRef } from '../../../records/automation/build-queue.ts';
import type { RepositoryView } from '../../../runtime/api/triggers.ts';
import { problemOf } from '../../notifications/runtime/views.ts';

const QUEUE_SHOWN_MAX = 20;

export function repositoryView(state: CellState, row: Row): RepositoryView {
  const { baselines, queue, pollProblem, warnings, delayed } = repositoryStateOf(state, row);
  const retried = queue.find(({ id }) => id === delayed?.id)?.revision.ref;
  const undelivered = problemOf(state, row.id)?.error;
  const latest = progressOf(state, row.id)
    .history.map(({ run }) => findRun(state, run)?.spec)
    .find((spec) => spec?.occasion?.build?.role === 'pipeline' && !isForkBuild(spec));
  return {
    ...(latest && { pipeline: latest.name }),
    hasBaseline: baselines.includes('refs'),
    queued: queue.length,
    queue: queue.slice(0, QUEUE_SHOWN_MAX).map(({ event, revision }) => ({ event, revision })),
    pollProblem: repositoryOf(row)!.pollMs === 0 ? '' : pollProblem,
    warnings: [
      ...(retried === undefined ? [] : [`${retried} is being retried: ${delayed!.problem}`]),
      ...(undelivered === undefined ? [] : [`a status was not delivered: ${undelivered}`]),
      ...warnings,
    ],
  };
}

export function findKnownRef(
  state: CellState,
  { name, id, ref }: Readonly<Record<'name' | 'id' | 'ref', string>>,
): KnownRef {
  const row = triggerRow(state, name, id);
  return row && repositoryOf(row) ? knownRef(state, row, ref) : baselineRef(ref, '');
}
