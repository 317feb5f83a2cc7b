/**
 * Gives the one reason why a run waits, and what to do about it. The command line and the web UI
 * show these words unchanged.
 */
import { isKeptDelivery } from '../../cell/state/trigger-runs.ts';
import { isForWorkers, moduleName } from '../../cell/state/accessors.ts';
import { isQueued, isRunning } from '../../cell/state/scheduling/queued-ahead.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../cell/state/state.ts';
import type { Slice } from '../../lib/slice.ts';
import { shellQuote } from '../../text/shell-quote.ts';
import { inOneLine, type Explainer } from './explain.ts';
import type { NodeAssessment } from './nodes.ts';
import type { Reason, ReasonCode } from './reason-code.ts';
import { runWaitText } from './waits.ts';
import { groupReason, pauseReasons } from './reasons.ts';
import { isProgramTool, ON_BACKLOG_TOOL } from '../../cell/spec/builtin-tools.ts';
import { lacking, type Requirement } from '../../cell/spec/matching.ts';
import { formatList } from '../../text/list.ts';
import { mayOpen, waitOf, waitsOf } from '../../cell/waits/status.ts';
import { queueNameOf } from '../../cell/state/scheduling/task-queues.ts';

/** Why a run waits. */
export interface RunWait {
  /** The code of the reason that must be resolved first. */
  readonly code: ReasonCode;
  /** All reasons, in one line without a full stop. */
  readonly text: string;
  /** What to do next, ending in a command. It is '' if waiting is enough, or if `text` says it. */
  readonly advice: string;
  /** Whether no node could take a ready module of the run, even if all nodes were idle. */
  readonly blocked: boolean;
}

/** A run that runs modules has a `wait` only if other modules are blocked or await an answer. */
interface RunActivity {
  readonly isRunning: boolean;
  readonly wait: RunWait | undefined;
}

/** What visiting and explaining one module cost of the `Slice` work budget. */
const VISITED_STEPS = 2;
const EXPLAINED_STEPS = 200;
/** The time for a keepalive to request a tool, for the probe, and for the report of its result. */
const TOOL_SEARCH_MS = 8000;

/** @param now The time of the explainer, in Unix milliseconds. */
export function* runActivity(
  state: CellState,
  run: RunRecord,
  explainer: Explainer,
  now: number,
  slice: Slice,
): Generator<undefined, RunActivity> {
  let hasRunning = false;
  let chosen: RunWait | undefined;
  // Whether a module is blocked depends only on its requirement, so one module stands for the rest.
  const explained = new Set<string>();
  for (const module of run.modules) {
    if (slice.spent(VISITED_STEPS)) yield undefined;
    if (isRunFinal(run.phase)) return { isRunning: false, wait: undefined };
    hasRunning ||= isRunning(module);
    if (module.phase !== 'ready' && !isQueued(module)) continue;
    if (chosen?.blocked === true || explained.has(module.requirement.key)) continue;
    if (module.phase === 'ready') explained.add(module.requirement.key);
    const wait = toolSearch(state, module, now) ?? moduleWait(state, module, explainer);
    if (chosen === undefined || wait.blocked) chosen = wait;
    slice.spent(EXPLAINED_STEPS);
  }
  if (chosen?.blocked === true) return { isRunning: hasRunning, wait: chosen };
  if (hasRunning) return { isRunning: true, wait: openWait(run) };
  const wait =
    heldRun(state, run, now) ?? openWait(run) ?? chosen ?? firstWaiting(state, run, explainer);
  return { isRunning: false, wait };
}

function heldRun(state: CellState, run: RunRecord, now: number): RunWait | undefined {
  const reasons = [...pauseReasons(state, run, now), ...groupReason(state, run)];
  if (reasons.length === 0) return undefined;
  const { code } = reasons[0]!;
  return { code, text: inOneLine(reasons), advice: runAdvice(code, run), blocked: false };
}

function openWait(run: RunRecord): RunWait | undefined {
  const text = runWaitText(run);
  return text === '' ? undefined : { code: 'wait', text, advice: '', blocked: false };
}

/** Explains a run that has no ready module, for example while a condition is evaluated. */
function firstWaiting(state: CellState, run: RunRecord, explainer: Explainer): RunWait {
  const opening = waitsOf(run).find((module) => mayOpen(state, module));
  if (opening !== undefined) {
    const awaited = { approval: 'approval', event: 'an event', duration: 'a fixed time' };
    const text = `${moduleName(opening)} will wait for ${awaited[waitOf(opening)!.kind]}`;
    return {
      code: 'wait',
      text,
      advice: `See the details: skein runs view ${run.shortId}`,
      blocked: false,
    };
  }
  const module = run.modules.find(({ phase }) => phase === 'waiting');
  if (module === undefined)
    return { code: 'soon', text: 'about to continue', advice: '', blocked: false };
  return { ...moduleWait(state, module, explainer), blocked: false };
}

/** Nodes search for a tool only once a run requires it, so a new run's tools may still be found. */
function toolSearch(state: CellState, module: ModuleRecord, now: number): RunWait | undefined {
  const { run, requirement } = module;
  if (now - run.submittedAt >= TOOL_SEARCH_MS) return undefined;
  const { requires } = requirement;
  const programs = Object.keys(requires.tools).filter(isProgramTool);
  const fitsAnyNode = (wanted: Requirement): boolean =>
    [...state.sessions.values()].some(
      ({ capabilities }) => lacking(wanted, capabilities).length === 0,
    );
  if (programs.length === 0 || fitsAnyNode(requirement)) return undefined;
  const tools = Object.fromEntries(
    Object.entries(requires.tools).filter(([name]) => !isProgramTool(name)),
  );
  if (!fitsAnyNode({ ...requirement, requires: { ...requires, tools } })) return undefined;
  return {
    code: 'unfit',
    text: `the nodes are searching for ${formatList(programs)}`,
    advice: 'Check again in a few seconds: skein status',
    blocked: false,
  };
}

function moduleWait(state: CellState, module: ModuleRecord, explainer: Explainer): RunWait {
  const reasons = explainer.reasons(module);
  const nodes = isForWorkers(module) ? [] : explainer.assessments(module);
  const advice = reasons.map(({ code }) => moduleAdvice(state, code, module, nodes));
  return {
    code: reasons[0]!.code,
    text: inOneLine(reasons),
    advice: advice.find((text) => text !== '') ?? '',
    blocked: reasons.some((reason) => isBlocking(reason, nodes)),
  };
}

function isBlocking({ code }: Reason, nodes: readonly NodeAssessment[]): boolean {
  if (code === 'unfit' || code === 'no-nodes' || code === 'drained') return true;
  if (code !== 'closed' && code !== 'silent') return false;
  // A node that is starting, asleep or outside its hours will take work without anybody's help.
  return !nodes.some(({ verdict, hasFullDisk }) => verdict === 'closed' && hasFullDisk !== true);
}

function runAdvice(code: ReasonCode, run: RunRecord): string {
  const { shortId, spec } = run;
  switch (code) {
    case 'queue-paused':
      return 'Resume it: skein queue resume';
    case 'task-paused':
      return `Resume it: skein queue resume ${shellQuote(queueNameOf(spec))}`;
    case 'run-paused':
      return isKeptDelivery(run)
        ? `Resume it: skein trigger resume ${shellQuote(spec.trigger!.name)}`
        : `Resume it: skein runs resume ${shortId}`;
    case 'group':
    case 'limit':
    case 'full':
      return 'See what is ahead of it: skein ps --status running';
    case 'no-nodes':
      return 'Check the nodes: skein node list';
    default:
      return '';
  }
}

function unfitAdvice(state: CellState, module: ModuleRecord): string {
  if (isForWorkers(module)) return 'Start a worker that matches, or cancel the run.';
  const addsNodes = [...state.sessions.values()].some(
    ({ capabilities }) => capabilities.tools[ON_BACKLOG_TOOL] !== undefined,
  );
  return addsNodes
    ? 'Wait for --on-backlog to add a node, or cancel the run if its nodes cannot match.'
    : 'Start a node that matches, or cancel the run.';
}

function moduleAdvice(
  state: CellState,
  code: ReasonCode,
  module: ModuleRecord,
  nodes: readonly NodeAssessment[],
): string {
  const target = `${module.run.shortId} ${shellQuote(moduleName(module))}`;
  const details = `See the details: skein module explain ${target}`;
  switch (code) {
    case 'unfit':
      return `${unfitAdvice(state, module)} ${details}`;
    case 'drained': {
      const drained = nodes.find(({ verdict }) => verdict === 'drained');
      return drained ? `Undrain a node: skein node undrain ${shellQuote(drained.node)}` : details;
    }
    case 'closed':
      return nodes.some(({ hasFullDisk }) => hasFullDisk)
        ? 'Free some disk space: skein blob gc --all-nodes'
        : details;
    case 'retry':
      return `See why it failed: skein logs ${target}`;
    case 'silent':
    case 'inputs':
    case 'holder':
      return details;
    default:
      return runAdvice(code, module.run);
  }
}
