/**
 * Reasons that block a module regardless of the node: dependencies, the wave barrier, retry
 * backoff, pauses and concurrency limits.
 */
import {
  REMOTE_KEY,
  hasExclusiveDivergedCell,
  waitsWithGroup,
  yieldProblem,
} from '../../cell/state/lineage/remote-executions.ts';
import { liveClaims, specOf } from '../../cell/state/accessors.ts';
import { conditionText, awaitsNeed } from '../../cell/state/conditions.ts';
import { isNeverRebuilt } from '../../cell/state/files/copies.ts';
import { itemsText } from '../../cell/state/foreach.ts';
import { moduleTitle } from '../../cell/state/names/item-names.ts';
import { aheadOf } from '../../cell/state/scheduling/groups.ts';
import { runPolicy, isOwnKey } from '../../cell/spec/policy.ts';
import { publicIdOf } from '../../cell/state/lineage/lineage.ts';
import { parseRunId } from '../../cell/spec/run-id.ts';
import { absentNodes } from '../../cell/rules/partitions/diverged-cells.ts';
import { awaitsStop, holdersOf, limitsOf } from '../../cell/state/scheduling/permits.ts';
import {
  moduleAt,
  type CellState,
  type ModuleRecord,
  type Pause,
  type RunRecord,
  type Permit,
} from '../../cell/state/state.ts';
import type { Limit } from '../../cell/spec/types.ts';
import { awaitsCondition } from '../../cell/state/waves.ts';
import { formatCount, ordinal, pluralize } from '../../text/count.ts';
import { formatDuration, formatSpan } from '../../text/duration.ts';
import { commaList, formatList } from '../../text/list.ts';
import { shellQuote } from '../../text/shell-quote.ts';
import { sizeText } from '../../text/size.ts';
import { isHeldForOtherSide } from '../../cell/state/lineage/triggered-work.ts';
import { arrivalOf, unfinishedLists, uploadOf } from '../../cell/state/requests/uploads.ts';
import { absentSources } from '../absent-inputs.ts';
import { deliveryReason, isShareFull, shareFullText } from './delivery.ts';
import type { Reason } from './reason-code.ts';
import { failedService } from './services.ts';
import { nodeName, moduleLabel, onNode } from './format.ts';
import { keyAdvice } from '../../text/health.ts';
import type { NodeId } from '../../lib/ids.ts';
import { NAMES_SHOWN_MAX } from '../limits.ts';
import { awaitsCancelledRun } from '../../cell/state/requests/facts.ts';
import { queuedBehind } from '../../cell/state/trigger-runs.ts';
import { isOpen, mayEndHere } from '../../cell/waits/status.ts';
import { runWaitText, waitText } from './waits.ts';
import { MILLI } from '../../cell/spec/matching.ts';
import { chargeOf, isOverSlotLimit } from '../../cell/state/users/slots.ts';
import { isQueued } from '../../cell/state/scheduling/queued-ahead.ts';
import { awaitedRows } from '../../cell/state/lists/row-waits.ts';
import {
  hasPausedTask,
  pauseOfTask,
  queueNameOf,
} from '../../cell/state/scheduling/task-queues.ts';
import { isPostponed } from '../../cell/state/history/postponed.ts';

/** Returns the reasons why a module in the `waiting` phase is not ready yet. */
export function waitingReasons(state: CellState, module: ModuleRecord, now: number): Reason[] {
  return [
    ...needsReason(state, module, now),
    ...barrierReason(module),
    ...groupReason(state, module.run),
    ...pauseReasons(state, module.run, now),
  ];
}

/** Returns the reasons why a `wait` module has not ended. */
export function waitReasons(
  state: CellState,
  module: ModuleRecord,
  now: number,
  isRejectedBy?: (node: NodeId) => boolean,
): Reason[] {
  const apart = mayEndHere(state, module) ? [] : apartReasons(state, module, now, isRejectedBy);
  if (isOpen(module)) return [{ code: 'wait', text: waitText(module) }, ...apart];
  const held = [...waitingReasons(state, module, now), ...apart];
  if (held.length > 0) return held;
  const isFirst = module.run.remade === 0;
  const text = isFirst ? 'about to start waiting' : 'waiting for its inputs to be rebuilt';
  return [{ code: 'wait', text }];
}

/** Returns the reasons why a ready module cannot be claimed. */
export function admissionReasons(
  state: CellState,
  module: ModuleRecord,
  now: number,
  isRejectedBy?: (node: NodeId) => boolean,
): Reason[] {
  return [
    ...retryReason(module, now),
    ...groupReason(state, module.run),
    ...pauseReasons(state, module.run, now),
    ...parallelReason(module.run),
    ...deliveryReason(state, module),
    ...slotLimitReason(state, module),
    ...apartReasons(state, module, now, isRejectedBy),
    ...limitReasons(state, module, now),
  ];
}

/** Lists the unmet dependencies: running ones first, then ready ones, then the rest. */
function needsReason(state: CellState, module: ModuleRecord, now: number): Reason[] {
  const { run } = module;
  const open = specOf(module)
    .needs.filter((need) => awaitsNeed(module, need))
    .map((need) => run.modules[need]!)
    .concat(module.item === -1 ? [] : awaitedRows(module));
  if (open.length === 0 && awaitsStop(state, module))
    return [
      { code: 'needs', text: 'waiting for a cancelled dependency to stop and report its outputs' },
    ];
  if (open.length === 0)
    return awaitsCondition(module)
      ? [{ code: 'needs', text: 'evaluating its `if` condition' }]
      : [];
  const rank = ({ phase }: ModuleRecord): number =>
    phase === 'claimed' || phase === 'expanded' ? 0 : phase === 'ready' ? 1 : 2;
  const names = open
    .sort((a, b) => rank(a) - rank(b) || a.index - b.index)
    .map((need) => {
      const name = moduleTitle(need);
      if (need.item !== -1) return name;
      if (isOpen(need)) return `${name} (${specOf(need).wait!.kind})`;
      if (need.phase === 'expanded') return `${name} (${itemsText(need)})`;
      if (state.awaitingCopies.has(need.fence))
        return `${name} (its artifacts are being replicated)`;
      if (isQueued(need)) return `${name} (ready)`;
      return need.phase === 'claimed'
        ? `${name} (running ${onNode(state, need, now)})`
        : need.phase === 'ready'
          ? `${name} (ready)`
          : name;
    });
  const condition = conditionText(specOf(module));
  const then = condition === '' ? '' : `; will then run if: ${condition}`;
  return [{ code: 'needs', text: `waiting for ${formatList(names)}${then}` }];
}

/**
 * Returns the reasons caused by lost artifacts. A module runs again if its own artifacts were lost,
 * and waits if its inputs were lost.
 */
export function fileReasons(state: CellState, module: ModuleRecord): Reason[] {
  const { generation, phase } = module;
  const again: Reason[] =
    generation === 1
      ? []
      : [
          {
            code: 'again',
            text: `has to run for the ${ordinal(generation)} time because all copies of its artifacts were lost`,
          },
        ];
  const inputs = phase === 'ready' ? inputsText(state, module) : '';
  return inputs === '' ? again : [...again, { code: 'inputs', text: inputs }];
}

/** Explains why the module requests more memory than its specification declares. */
export function memoryReason({ memoryRaised, outcome }: ModuleRecord): Reason[] {
  if (memoryRaised === 0) return [];
  const before = outcome?.memoryAsked ?? 0;
  const than = before > 0 && before < memoryRaised ? ` ${sizeText(before)}` : ' less';
  return [
    {
      code: 'memory',
      text: `now requests ${sizeText(memoryRaised)} of memory because it ran out of memory with${than}`,
    },
  ];
}

/**
 * Describes the module's inputs that no online node has. The module that produced them runs again,
 * unless a node with a copy comes back online.
 */
function inputsText(state: CellState, module: ModuleRecord): string {
  if (arrivalOf(state, module) !== 'arrived') return uploadText(state, module);
  const texts = new Set<string>();
  for (const source of absentSources(state, module)) {
    const name = moduleTitle(source);
    const gone = source.holders.map((node) => nodeName(state, node));
    const after = isNeverRebuilt(source)
      ? 'this module will run without them'
      : `${name} will run again`;
    if (gone.length === 0) texts.add(`the artifacts of ${name} are lost`);
    else
      texts.add(
        `needs the artifacts of ${name}, which are stored on ${formatList(gone)} (offline); if they stay unavailable, ${after}`,
      );
    if (texts.size >= NAMES_SHOWN_MAX) break;
  }
  return [...texts].join('; ');
}

function uploadText(state: CellState, { run }: ModuleRecord): string {
  if (uploadOf(state, run.requestKey)?.windows !== undefined)
    return 'waits for the client to upload its files, which it does as earlier items are delivered';
  const left = unfinishedLists(state, run).reduce(
    (sum, list) => sum + list.count - list.arrived,
    0,
  );
  return `waits for the client to upload its files (${left} of the run's files are still to come)`;
}

function barrierReason({ run, template }: ModuleRecord): Reason[] {
  const { waves } = run;
  if (waves === null || waves.of[template]! <= waves.current) return [];
  const wave = waves.of[template]! + 1;
  const left = waves.open[waves.current]!;
  return [
    {
      code: 'barrier',
      text: `waiting at the barrier for wave ${wave} of ${waves.open.length}; wave ${waves.current + 1} has ${formatCount(left, 'module')} left`,
    },
  ];
}

function retryReason(module: ModuleRecord, now: number): Reason[] {
  if (module.notBefore <= now) return [];
  if (isShareFull(module)) return [{ code: 'delivery', text: shareFullText(module) }];
  if (isPostponed(module))
    return [
      {
        code: 'retry',
        text: `postponed by RetryLater for another ${formatDuration(module.notBefore - now)}`,
      },
    ];
  const { attempts } = specOf(module).retry;
  const after = afterText(module);
  if (module.inputsMissed > 0 && module.failures === 0)
    return [
      {
        code: 'retry',
        text: `an input was not found on any node; retrying in ${Math.ceil((module.notBefore - now) / 1_000)} s`,
      },
    ];
  const attempt =
    module.failures === 0
      ? ''
      : ` (attempt ${module.failures + 1} of ${attempts}${after === '' ? '' : `, after ${after}`})`;
  return [
    {
      code: 'retry',
      text: `next attempt in ${Math.ceil((module.notBefore - now) / 1_000)} s${attempt}`,
    },
  ];
}

/**
 * Describes how the last attempt failed, or returns '' if that is unknown. Includes the exit code
 * if `retry` has an `only` or `never` list.
 */
function afterText(module: ModuleRecord): string {
  const { outcome } = module;
  if (outcome?.error == null) return '';
  const { code } = outcome.error;
  const service = failedService(outcome);
  if (service !== '') return `${code}: ${service}`;
  const { only, never } = specOf(module).retry;
  if ((only ?? never) === undefined) return code;
  const end = code === 'MODULE_EXIT' ? `exit code ${outcome.exitCode}` : code;
  return `${end}, which ${only === undefined ? 'is not listed in `retry.never`' : 'is listed in `retry.only`'}`;
}

export function pauseReasons(state: CellState, run: RunRecord, now: number): Reason[] {
  const reasons: Reason[] = [];
  if (state.queuePaused !== null)
    reasons.push({ code: 'queue-paused', text: `the queue ${paused(state.queuePaused, now)}` });
  if (hasPausedTask(state, run)) {
    const task = queueNameOf(run.spec);
    const text = `the task ${task} ${paused(pauseOfTask(state, task)!, now)}`;
    reasons.push({ code: 'task-paused', text });
  }
  if (run.paused !== null)
    reasons.push({ code: 'run-paused', text: `the run ${paused(run.paused, now)}` });
  return reasons;
}

function paused({ at, reason }: Pause, now: number): string {
  return `has been paused for ${formatSpan(now - at)}${reason === '' ? '' : ` (${reason})`}`;
}

/** Returns the reason for a run that is waiting for a duplicate, its trigger or its group. */
export function groupReason(state: CellState, run: RunRecord): Reason[] {
  const further = state.runs.get(state.held.get(run.number) ?? 0);
  if (further !== undefined) {
    const text = `waiting for run ${further.shortId}, which has the same request key and runs instead`;
    return [{ code: 'group', text, awaits: 'an earlier run' }];
  }
  if (awaitsCancelledRun(state, run)) {
    const text = 'waiting for a merge to bring its cancelled duplicate, which may have cleaned up';
    return [{ code: 'group', text, awaits: 'an earlier run' }];
  }
  const earlier = queuedBehind(state, run);
  if (earlier !== undefined)
    return [
      {
        code: 'group',
        text: `waiting for run ${earlier.shortId} of trigger ${run.spec.trigger!.name}`,
        awaits: 'an earlier run',
      },
    ];
  const ahead = aheadOf(state, run);
  if (ahead === undefined) return [];
  const { seat } = ahead;
  const name = parseRunId(publicIdOf(state, ahead.run)).short;
  const where = `run ${name} of concurrency group ${run.spec.concurrency?.group ?? ''}`;
  const until =
    seat === undefined
      ? ''
      : `, which is still stopping on ${nodeName(state, state.sessions.get(seat.session)?.nodeId ?? '')}`;
  const holder = state.runs.get(ahead.run);
  const wait = holder === undefined ? '' : runWaitText(holder);
  const because = wait === '' ? '' : `, in which ${wait}`;
  return [
    { code: 'group', text: `waiting for ${where}${until}${because}`, awaits: 'an earlier run' },
  ];
}

function parallelReason(run: RunRecord): Reason[] {
  const { parallelMax } = runPolicy(run.spec);
  if (parallelMax === 0 || liveClaims(run) < parallelMax) return [];
  return [
    { code: 'parallel', text: `the run has reached its max-parallel limit of ${parallelMax}` },
  ];
}

/** Returns the reason for a module that waits because of the slot limit of its run's token. */
function slotLimitReason(state: CellState, module: ModuleRecord): Reason[] {
  if (!isOverSlotLimit(state, module)) return [];
  const { startedBy, slotsMax, user } = module.run;
  const held = (state.milliCpuByUser.get(user) ?? 0) / MILLI;
  const needed = chargeOf(module.run, module.requirement) / MILLI;
  const more = held < slotsMax ? `, and the next module needs ${needed}` : '';
  return [
    {
      code: 'limit',
      text: `token ${startedBy} is limited to ${formatCount(slotsMax, 'slot')}; its runs hold ${held}${more}`,
      awaits: `a slot of token ${startedBy}`,
    },
  ];
}

/**
 * Explains that a module is blocked by a network partition: the other side is either unreachable or
 * has only just reconnected.
 */
function apartReasons(
  state: CellState,
  module: ModuleRecord,
  now: number,
  isRejectedBy?: (node: NodeId) => boolean,
): Reason[] {
  const isLeft = yieldProblem(state, module.run) !== '';
  const waits =
    waitsWithGroup(state, module.run) ||
    isHeldForOtherSide(state, module) ||
    specOf(module).wait !== undefined ||
    limitsOf(module).some(({ key }) => key === REMOTE_KEY || !isOwnKey(key));
  if (!isLeft && !(waits && hasExclusiveDivergedCell(state))) return [];
  const rejecting = absentNodes(state).filter((node) => isRejectedBy?.(node) === true);
  if (rejecting.length > 0)
    return [{ code: 'apart', text: keyAdvice(rejecting.map((node) => nodeName(state, node))) }];
  const names = absentNodes(state).map((node) => nodeName(state, node));
  const since = Math.min(
    ...Array.from(state.lineage.divergedCells.values(), (rival) => rival.since),
  );
  if (names.length === 0)
    return [
      {
        code: 'apart',
        text: 'the cluster has just reconnected after a partition; scheduling resumes in a few seconds',
      },
    ];
  const who = `${formatList(names)} (unreachable for ${formatSpan(now - since)})`;
  return [
    isLeft
      ? {
          code: 'apart',
          text: `the run is on hold because it may still be in progress on ${who}; if ${pluralize(names.length, 'that node is', 'those nodes are')} permanently lost, run: skein cluster recover`,
        }
      : {
          code: 'apart',
          text: `${who} may still be running this${isHeldForOtherSide(state, module) ? '' : ' or a conflicting exclusive module'}; if ${pluralize(names.length, 'that node is', 'those nodes are')} off, confirm it with: skein node vouch ${shellQuote(names[0]!)}`,
        },
  ];
}

function limitReasons(state: CellState, module: ModuleRecord, now: number): Reason[] {
  return limitsOf(module).flatMap((limit): Reason[] => {
    if (limit.key === REMOTE_KEY) return [];
    if (limit.perMs !== undefined) return rateReasons(state, limit, now);
    const holders = holdersOf(state, limit.key);
    if (holders.length >= limit.max && isOwnKey(limit.key))
      return [
        {
          code: 'parallel',
          text: `${specOf(module).name} has reached its max-parallel limit of ${limit.max}`,
        },
      ];
    return holders.length < limit.max
      ? []
      : [
          {
            code: 'limit',
            text: limitText(state, limit, holders, now),
            awaits: `the ${limit.max === 1 ? 'mutex' : 'limit'} ${limit.key}`,
          },
        ];
  });
}

function rateReasons({ rates }: CellState, limit: Limit, now: number): Reason[] {
  const waitMs = rates.freeAt(limit) - now;
  if (waitMs <= 0) return [];
  const rate = `${limit.max} per ${formatDuration(limit.perMs!)}`;
  const text = `rate limit ${limit.key} (${rate}) admits the next start in ${formatDuration(waitMs)}`;
  return [{ code: 'limit', text, awaits: `the rate limit ${limit.key}` }];
}

function limitText(
  state: CellState,
  { key, max }: Limit,
  holders: readonly Permit[],
  now: number,
): string {
  const shown = holders.slice(0, NAMES_SHOWN_MAX).map((seat) => holderText(state, seat, now));
  const names = commaList(shown, NAMES_SHOWN_MAX, holders.length);
  return max === 1
    ? `mutex ${key} is held by ${names}`
    : `limit ${key}: ${holders.length} of ${max} held by ${names}`;
}

/**
 * Describes the claim that holds one permit of a limit, such as `run ab3d/encode on node-c for 14
 * s`. A claim that was signalled to stop keeps its permit until its node confirms that the module
 * has stopped.
 */
export function holderText(state: CellState, seat: Permit, now: number): string {
  const module = moduleAt(state, seat.run, seat.module);
  const node = nodeName(state, state.sessions.get(seat.session)?.nodeId ?? '');
  if (module === undefined) return `a removed run that is still stopping on ${node}`;
  const live = module.phase === 'claimed' && module.fence === seat.fence;
  return `run ${moduleLabel(module)} ${live ? onNode(state, module, now) : `(still stopping on ${node})`}`;
}
