/** Marks a run as one that a trigger has started. */
import type { Build } from '../../../records/automation/repository.ts';
import type { TriggerKind } from '../../../records/automation/trigger.ts';
import type { RunSpec } from '../spec/types.ts';
import type { Work } from './subject.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import type { Version } from '../tables/table.ts';

export interface Firing {
  readonly name: string;
  /** The ID of the trigger. */
  readonly trigger: string;
  readonly version: Pick<Version, 'id' | 'count'>;
  readonly kind: TriggerKind;
  readonly occasion: string;
  /** The scheduled time, or else the time of the occasion by the wall clock. */
  readonly time: number;
  readonly work: Work;
  /** Whether the run waits for the earlier runs of its trigger. */
  readonly queued: boolean;
  readonly build?: Build | undefined;
  readonly isBackfill?: boolean;
}

export function firedRun(given: RunSpec, firing: Firing): RunSpec {
  const { name, trigger, kind, occasion: id, time, work, queued, build, isBackfill } = firing;
  const { occasion: _ignored, ...own } = given;
  const { id: version, count: edit } = firing.version;
  const isJob = !build && submittedTaskOf(given) !== undefined;
  const code = isJob && { code: { edit, versions: [{ id: version, fence: 0 }] } };
  return {
    ...own,
    occasion: { trigger, id, ...work, queued, rerunOf: '', ...(build && { build }), ...code },
    trigger: { name, kind, time, queued, ...(isBackfill === true && { backfill: true }) },
  };
}
