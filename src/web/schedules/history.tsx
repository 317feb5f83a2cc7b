/** Loads a trigger's history, and joins each occasion with the outcome of its run. */
import { shortDuration } from '../../core/text/duration.ts';
import type {
  OccasionJson,
  TriggerJson,
  TriggerSummaryJson,
} from '../../features/triggers/http/trigger-views.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import type { TriggerSettings } from '../../records/automation/trigger.ts';
import { nodeNow } from '../api/api.ts';
import { useQuery } from '../api/use-query.ts';
import { causeOf } from '../overview/run-facts.ts';
import { when } from '../ui/format.ts';
import { statuses, type Status, type Tone } from '../ui/icon.tsx';
import { stateOfRun } from '../ui/components.tsx';

/** Changes in the trigger's summary reload its history at once, so polling can be slow. */
const REFRESH_MS = 30_000;
const RUNS_MAX = 100;
/** A scheduled run that starts later than this is described as late. */
const LATE_MS = 60_000;
const phases = ['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled'] as const;

export interface Outcome {
  readonly occasion: OccasionJson;
  readonly state: Status;
  readonly tone: Tone;
  readonly word: string;
  /** The duration, the cause of a failure, or the reason for a skip. */
  readonly detail: string;
}

export interface History {
  readonly detail: TriggerJson | undefined;
  /** Newest first. It is undefined while loading. */
  readonly outcomes: readonly Outcome[] | undefined;
  readonly error: string;
}

export function settingsOf({ on }: TriggerSummaryJson): TriggerSettings {
  return on as unknown as TriggerSettings;
}

/** Returns the path parameter that identifies a trigger. */
export function triggerParam({ id, name, sameName }: TriggerSummaryJson): { trigger: string } {
  return { trigger: sameName.length === 0 ? name : id };
}

export function useHistory(trigger: TriggerSummaryJson): History {
  const version = JSON.stringify([trigger.version, trigger.last, trigger.liveRuns, trigger.next]);
  const polling = { everyMs: REFRESH_MS, version };
  const { value: detail, error } = useQuery('triggers/{trigger}', triggerParam(trigger), polling);
  // Each commit of a repository may name its pipeline differently.
  const list = useQuery(
    'runs',
    detail !== undefined && {
      limit: RUNS_MAX,
      ...(!detail.repository && { name: detail.pipeline }),
    },
    trigger.liveRuns.length > 0 ? { everyMs: REFRESH_MS / 10, version } : polling,
  );
  if (list.value === undefined && list.error === '') return { detail, outcomes: undefined, error };
  const runs = new Map(list.value?.runs.map((run) => [run.runId, run]));
  const outcomes = detail?.history.map((one) => outcomeOf(one, runs.get(one.runId ?? '')));
  return { detail, outcomes, error };
}

export function outcomeOf(occasion: OccasionJson, run?: RunSummaryJson): Outcome {
  const { outcome, reason = '', kind, time, result } = occasion;
  if (outcome === 'failed' || outcome === 'refused')
    return { occasion, state: 'failed', tone: 'bad', word: 'Not started', detail: reason };
  if (outcome === 'paused' || outcome === 'ignored')
    return { occasion, state: 'skipped', tone: 'idle', word: 'Skipped', detail: reason };
  if (outcome !== 'fired')
    return { occasion, state: 'skipped', tone: 'warn', word: 'Skipped', detail: reason };
  if (result === 'replaced')
    return { occasion, state: 'cancelled', tone: 'idle', word: 'Replaced', detail: '' };
  // The run has expired, or is not among the pipeline's latest runs.
  if (run === undefined) {
    const state = phases.find((phase) => phase === result);
    if (state === undefined)
      return { occasion, state: 'info', tone: 'idle', word: 'Started', detail: '' };
    return { occasion, state, tone: statuses[state][1], word: statuses[state][2], detail: '' };
  }
  const state = stateOfRun(run);
  const [, tone, word] = statuses[state];
  const lateMs =
    kind === 'schedule' && occasion.backfill !== true ? between(time, run.submittedAt) : 0;
  const took =
    run.phase === 'succeeded' ? shortDuration(between(run.submittedAt, run.finishedAt)) : '';
  const late = lateMs > LATE_MS ? `started ${shortDuration(lateMs)} late` : '';
  const due = run.dueAt ? `until ${when(run.dueAt, nodeNow())}` : '';
  const detail = [took || due || causeOf(run), late].filter((part) => part !== '').join(', ');
  return { occasion, state, tone, word, detail };
}

function between(from: string | null, to: string | null): number {
  return Date.parse(to ?? '') - Date.parse(from ?? '');
}
