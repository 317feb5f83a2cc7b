/** Describes what happened, within the limits of an `Occurrence`. */
import type { Occurrence } from '../../../records/automation/notifications.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { paramSummary } from '../../../core/cell/spec/param-text.ts';
import { isFault } from '../../../core/cell/state/conditions.ts';
import { titleInLog } from '../../../core/cell/state/names/item-names.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { subjectOf, subjectText } from '../../../core/cell/occasions/subject.ts';

const LAST_LINES_MAX = 10;

const name = (text = ''): string => clip(text, NAME_LENGTH_MAX);
const detail = (text = ''): string => clip(text, NOTIFICATION_TEXT_LENGTH_MAX);

export type Details = Partial<Omit<Occurrence, 'event' | 'at' | 'run'>>;

export function describe(
  event: Occurrence['event'],
  at: number,
  details: Details,
  run?: RunRecord,
): Occurrence {
  const { module, step, node, reason, error, lastLines, failures = 0, holder, unstarted } = details;
  const { subject = run && subjectOf(run.spec), burst, problem, summary } = details;
  return {
    event,
    at,
    ...(run && {
      run: {
        id: name(run.runId),
        shortId: run.shortId,
        pipeline: name(run.spec.name),
        trigger: name(run.spec.trigger?.name),
        startedBy: name(run.startedBy),
        params: detail(paramSummary(run.spec)),
        durationMs: Math.max(0, at - run.submittedAt),
      },
    }),
    module: detail(module),
    step: detail(step),
    node: name(node),
    reason: detail(reason),
    ...(error && { error: { code: name(error.code), message: detail(error.message) } }),
    lastLines: detail(lastLines),
    failures,
    holder: name(holder),
    ...(problem !== undefined && { problem }),
    ...(unstarted && {
      unstarted: {
        ...unstarted,
        pipeline: name(unstarted.pipeline),
        occasion: detail(unstarted.occasion),
      },
    }),
    ...(subject && subjectText(subject) !== '' && { subject }),
    ...(burst !== undefined && { burst }),
    ...(summary && { summary }),
  };
}

/** Describes the first failed module of a run. An item explains more than its `foreach` module. */
export function failureDetails(state: CellState, run: RunRecord): Details {
  const failed = run.modules.find(
    (module) => isFault(module) && (run.expansions.get(module.index)?.failed ?? 0) === 0,
  );
  if (failed === undefined) return { reason: run.reason };
  const { outcome, nodeId } = failed;
  const lines = (outcome?.tail ?? '').trimEnd().split('\n').slice(-LAST_LINES_MAX);
  return {
    reason: run.reason,
    module: titleInLog(failed),
    step: outcome?.error?.step ?? '',
    node: nodeId === '' ? '' : (state.nodeNames.get(nodeId) ?? nodeId),
    ...(outcome?.error && { error: outcome.error }),
    lastLines: lines.join('\n').slice(-NOTIFICATION_TEXT_LENGTH_MAX),
  };
}
