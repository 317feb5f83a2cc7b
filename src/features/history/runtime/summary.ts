/**
 * Makes the summary of a run. It takes nothing from the environment, the commands, the output values
 * or the logs, which is where secrets can occur.
 */
import { paramText, shownParams } from '../../../core/cell/spec/param-text.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { isRejected } from '../../../core/cell/state/accessors.ts';
import { itemsOf } from '../../../core/cell/state/foreach.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import { fitWidth } from '../../../core/text/phrase.ts';
import type { HistoryModule, StoredSummary } from '../../../runtime/api/history.ts';
import { runSummary, shownPhase } from '../../../runtime/client/views/views.ts';
import { HISTORY_MODULES_MAX, HISTORY_PARAMS_MAX, HISTORY_VALUE_LENGTH_MAX } from './limits.ts';

const DIGEST_LENGTH = 12;

export type SummaryHead = Omit<StoredSummary, 'moduleList' | 'modulesOmitted'>;

export function summaryHeadOf(state: CellState, run: RunRecord): SummaryHead {
  const { runId, shortId, name, phase, reason, rerunOf, ...rest } = runSummary(state, run);
  const { startedBy, trigger, failure } = rest;
  const git = rest.git ?? pushOf(run);
  const file = run.spec.occasion?.subject.file ?? '';
  const given = shownParams(run.spec);
  const pipelineDigest = supports(state.level, 'pipelineDigests')
    ? pipelineDigestOf(run)
    : undefined;
  const names = Object.keys(given).sort();
  const params = names
    .slice(0, HISTORY_PARAMS_MAX)
    .map((key) => [key, fitWidth(paramText(given, key), HISTORY_VALUE_LENGTH_MAX)] as const);
  return {
    runId,
    shortId,
    name,
    phase,
    submittedAt: Math.floor(run.submittedAt),
    startedAt: Math.floor(run.startedAt),
    finishedAt: Math.floor(run.finishedAt),
    reason,
    rerunOf,
    ...(startedBy !== undefined && { startedBy }),
    ...(trigger && { trigger: { name: trigger.name, kind: trigger.kind, time: trigger.time } }),
    ...(git && { git }),
    ...(file !== '' && { file }),
    ...(failure && { failure }),
    ...(pipelineDigest !== undefined && { pipelineDigest }),
    params: Object.fromEntries(params),
    paramsOmitted: names.length - params.length,
  };
}

/** The name of the text's bundle is its hash. It is hashed again, so that it cannot be used to read the file. */
function pipelineDigestOf({ spec: { origin } }: RunRecord): string | undefined {
  return origin && new Hasher().text(origin.bundle).hex().slice(0, DIGEST_LENGTH);
}

/** Returns the push that started a run, which stands in for a checkout if the run has none. */
export function pushOf({ spec }: RunRecord): StoredSummary['git'] {
  const { branch = '', tag = '', commit = '' } = spec.occasion?.subject ?? {};
  return branch + tag + commit === '' ? undefined : { branch, tag, commit, dirty: false };
}

/** Whether a run has succeeded or was rejected. A merge prefers these to any other result. */
export function hasDecisiveResult({ phase, modules }: RunRecord): boolean {
  return phase === 'succeeded' || (phase === 'failed' && modules.some(isRejected));
}

export function summaryOf(state: CellState, run: RunRecord): StoredSummary {
  const modules = run.modules.slice(0, run.spec.modules.length);
  const kept = modules
    .toSorted((a, b) => Number(b.phase === 'failed') - Number(a.phase === 'failed'))
    .slice(0, HISTORY_MODULES_MAX)
    .sort((a, b) => a.index - b.index);
  return {
    ...summaryHeadOf(state, run),
    moduleList: kept.map(moduleOf),
    modulesOmitted: modules.length - kept.length,
  };
}

function moduleOf(module: ModuleRecord): HistoryModule {
  const { run, index, outcome } = module;
  const { name } = run.spec.modules[index]!;
  const phase = shownPhase(module.phase, module);
  const expansion = run.expansions.get(index);
  if (expansion === undefined)
    return { name, phase, durationMs: Math.round(outcome?.durationMs ?? 0) };
  const items = { total: expansion.count, succeeded: 0, failed: 0 };
  let [first, last] = [Infinity, 0];
  for (const item of itemsOf(run, expansion)) {
    if (item.phase === 'succeeded' || item.phase === 'failed') items[item.phase]++;
    if (item.startedAt === 0 || item.reusedFrom !== 0) continue;
    // A rerun copies the times of the items that it does not repeat.
    if (item.startedAt >= run.submittedAt) first = Math.min(first, item.startedAt);
    last = Math.max(last, item.finishedAt);
  }
  return { name, phase, durationMs: Math.round(Math.max(0, last - first)), items };
}
