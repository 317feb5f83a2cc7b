/**
 * Converts the real cluster and its unfinished runs to a simulator scenario. This file has no side
 * effects.
 */
import type { SimPipeline, SimPipelines, Step } from '../../../sim/browser/pipelines.ts';
import { groupedCount } from '../../core/text/count.ts';
import type { NodeListJson } from '../../http/views/cluster.ts';
import type { RunTableJson } from '../../http/views/runs.ts';
import { RunModel, stateOf } from '../run/run-model.ts';
import { inOrder, stepsOf, sumOf } from '../run/steps.ts';
import type { CopiedSettings } from '../../../sim/browser/copied-settings.ts';
import type { OwnScenario } from './open-scenario.ts';

/** The node count is limited because all simulated nodes run in one browser thread. */
export const MACHINES_MAX = 25;
const STEPS_MAX = 2000;
export const SLOTS_MAX = 1024;
const NAME_LENGTH_MAX = 50;
/** The assumed duration of a module when no similar module has finished. */
const UNKNOWN_MS = 5000;
/**
 * If any module takes longer than this, all durations are scaled down so that the simulation stays
 * watchable.
 */
const LONGEST_MS = 20_000;
/** The simulator's built-in example that is submitted when the cluster has no unfinished runs. */
const SOME_WORK = 'thumbnails';
/**
 * The simulated time until the selected node fails. The delay lets the user see the node's modules
 * first, and is short enough that they are still running.
 */
const KILLED_AFTER_MS = 1000;
/**
 * A module that is running when the simulation starts keeps running for at least this long, so that
 * the simulated node failure interrupts it.
 */
const LEFT_MS_MIN = 2 * KILLED_AFTER_MS;

export interface RealRun {
  readonly table: RunTableJson;
  /** Undefined if the run finished so long ago that the cluster has dropped its settings. */
  readonly copied?: CopiedSettings;
}

const NO_SETTINGS: CopiedSettings = {
  run: undefined,
  modules: [],
  remarks: ['the cluster no longer has its settings, such as a deadline or `max-parallel`'],
};

type Node = NodeListJson['nodes'][number];

/**
 * Builds a simulator scenario from the real cluster's nodes and runs.
 * @param victim The ID of the node that fails, or '' for none.
 * @param nowMs The current time on the cluster's clock.
 */
export function copyCluster(
  nodes: readonly Node[],
  runs: readonly RealRun[],
  victim: string,
  nowMs: number,
): OwnScenario {
  const rank = ({ nodeId, role }: Node): number =>
    nodeId === victim ? 0 : ['leader', 'voter', 'standby', 'worker'].indexOf(role) + 1;
  const kept = new Set(nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, MACHINES_MAX));
  const shown = nodes.filter((node) => kept.has(node));
  const remarks = [
    'Simulated nodes have the default settings, whatever flags yours have, such as --takeover or --roaming. Durations are estimates.',
  ];
  if (shown.length < nodes.length)
    remarks.push(`Showing ${MACHINES_MAX} of ${groupedCount(nodes.length, 'node')}.`);
  const places = (which: (node: Node) => boolean): number[] =>
    shown.flatMap((node, at) => (which(node) ? [at + 1] : []));
  const first = [
    ...places((node) => node.role === 'leader' && !isAway(node)),
    ...places((node) => node.role === 'voter' && !isAway(node)),
  ];
  const works = worksOf(runs, shown, nowMs, remarks);
  const submitted = Object.keys(works).filter((name) =>
    works[name]!.steps.every(({ running }) => running === undefined),
  );
  if (Object.keys(works).length === 0) {
    remarks.push('There are no unfinished runs, so an example run is simulated.');
    submitted.push(SOME_WORK);
  }
  const deeds = [
    ...submitted.map((name) => `0ms+submit+${encodeURIComponent(name)}`),
    ...places(({ nodeId }) => nodeId === victim).map((at) => `${KILLED_AFTER_MS}ms+power+${at}`),
  ];
  const away = places(isAway);
  const story = [
    'seed=1',
    `machines=${machinesText(shown)}`,
    ...(first.length === 0 ? [] : [`first=${first.join(',')}`]),
    // At least one node must be up at the start.
    ...(away.length === 0 || away.length === shown.length ? [] : [`away=${away.join(',')}`]),
    ...(deeds.length === 0 ? [] : [`do=${deeds.join(';')}`]),
  ].join('&');
  return { story, works, remarks };
}

function isAway({ state }: Node): boolean {
  return state === 'dead' || state === 'suspect';
}

/** Encodes the nodes for the URL, making their names unique. */
function machinesText(nodes: readonly Node[]): string {
  const uses = new Map<string, number>();
  return nodes
    .map(({ name, capabilities: { slots } }) => {
      const use = (uses.get(name) ?? 0) + 1;
      uses.set(name, use);
      const short = name.slice(0, NAME_LENGTH_MAX) || 'unnamed';
      const own = use === 1 ? short : `${short} (${use})`;
      return `${encodeURIComponent(own)}:${Math.min(SLOTS_MAX, Math.floor(slots))}`;
    })
    .join(',');
}

function worksOf(
  runs: readonly RealRun[],
  nodes: readonly Node[],
  nowMs: number,
  remarks: string[],
): SimPipelines {
  const works: Record<string, SimPipeline> = {};
  let room = STEPS_MAX;
  for (const { table, copied = NO_SETTINGS } of runs) {
    remarks.push(...copied.remarks.map((remark) => `Note on ${table.run.name}: ${remark}.`));
    const steps = stepsLeft(table, copied, nodes, nowMs);
    if (steps.length > room)
      remarks.push(
        `Simulating ${room} of ${groupedCount(steps.length, 'module')} in ${table.run.name}.`,
      );
    // The modules are in topological order, so truncating the list never removes a dependency of a
    // remaining module.
    if (room > 0 && steps.length > 0)
      works[`${table.run.name} #${table.run.shortId}`] = {
        steps: steps.slice(0, room),
        ...(copied.run && { settings: copied.run }),
      };
    room -= Math.min(room, steps.length);
  }
  const all = Object.values(works).flatMap(({ steps }) => steps);
  const longestMs = Math.max(0, ...all.map(({ durationMs }) => durationMs));
  const quicker = Math.max(1, Math.ceil(longestMs / LONGEST_MS));
  if (quicker > 1)
    remarks.push(
      `Modules run ${quicker} times faster than in reality, so deadlines and timeouts do not apply.`,
    );
  return Object.fromEntries(
    Object.entries(works).map(([name, pipeline]) => [name, spedUp(pipeline, quicker)]),
  );
}

/** Divides all durations by `factor`. A failover takes as long as ever, so no time limit is scaled. */
function spedUp({ steps, settings }: SimPipeline, factor: number): SimPipeline {
  const scaled = (ms: number): number => Math.round(ms / factor);
  const scaledStep = ({ running, ...rest }: Step): Step => {
    const isUnlimited = factor > 1 && rest.settings !== undefined;
    const step = isUnlimited ? { ...rest, settings: { ...rest.settings, timeoutMs: 0 } } : rest;
    const durationMs = scaled(step.durationMs);
    if (running === undefined) return { ...step, durationMs };
    const ranMs = scaled(running.ranMs);
    return {
      ...step,
      durationMs: Math.max(durationMs, ranMs + LEFT_MS_MIN),
      running: { ...running, ranMs },
    };
  };
  const { deadlineMs: _deadlineMs, ...withoutDeadline } = settings ?? {};
  return {
    steps: steps.map(scaledStep),
    ...(settings && { settings: factor > 1 ? withoutDeadline : settings }),
  };
}

/**
 * Returns the unfinished modules of a run, or all modules if the run has finished, in topological
 * order.
 */
function stepsLeft(
  table: RunTableJson,
  copied: CopiedSettings,
  nodes: readonly Node[],
  nowMs: number,
): Step[] {
  const { demands, modules } = table;
  const model = new RunModel(table);
  const { list, stepOf } = stepsOf(model);
  const isOver = table.run.finishedAt !== null;
  const ranMs = (position: number): number =>
    isOver || stateOf(model.phases[position]!) !== 'running'
      ? 0
      : Math.max(0, nowMs - model.startedAt[position]!);
  // Each group of similar modules gets the median duration of its finished members. If none has
  // finished, use twice the longest time that a member has run so far, but at least `UNKNOWN_MS`.
  const typicalMs = list.map(
    (step) =>
      sumOf(step, model).typicalMs ||
      step.members.reduce((most, position) => Math.max(most, 2 * ranMs(position)), UNKNOWN_MS),
  );
  const isLeft = (position: number): boolean =>
    isOver || ['waiting', 'ready', 'running'].includes(stateOf(model.phases[position]!));
  const placeOf = (name: string | undefined): number =>
    nodes.findIndex((node) => node.name === name);
  const demandsOf = (position: number): Partial<Step> => {
    const demand = demands[modules.demand?.[position] ?? -1];
    if (demand === undefined) return {};
    const { slots, effectful, nodes: fitting } = demand;
    const only = fitting?.map((at) => placeOf(table.nodes[at])).filter((at) => at !== -1);
    return { cpu: slots, effectful, ...(only && { only }) };
  };
  const runningOf = (position: number): Partial<Step> => {
    const on = placeOf(model.nodeOf(position));
    return isOver ||
      stateOf(model.phases[position]!) !== 'running' ||
      on === -1 ||
      isAway(nodes[on]!)
      ? {}
      : { running: { on, ranMs: ranMs(position) } };
  };
  const items = model.names.map((): number[] => []);
  for (const [position, of] of model.itemOf.entries()) if (of !== -1) items[of]!.push(position);
  const steps: Step[] = [];
  /** Maps a module's position to its index in `steps`, or to -1 if it has finished. */
  const places = new Map<number, number>();
  const add = (position: number, step: Omit<Step, 'name'>): void => {
    places.set(position, steps.length);
    steps.push({ name: model.names[position]!, ...step });
  };
  for (const position of inOrder(model.needs, model.itemOf)) {
    // The modules of the pipeline come first in the table, in the order of the specification.
    const settings = copied.modules[position];
    const durationMs = settings?.wait?.durationMs ?? typicalMs[stepOf[position]!]!;
    const needs = model.needs[position]!.map((need) => places.get(need)!).filter(
      (need) => need !== -1,
    );
    const own = items[position]!;
    const left = (own.length === 0 ? [position] : own).filter(isLeft);
    for (const one of left)
      add(one, {
        needs,
        durationMs,
        ...demandsOf(one),
        ...runningOf(one),
        ...(settings && { settings }),
      });
    if (left.length === 0) places.set(position, -1);
    // Add the `foreach` module as a zero-length step that depends on its items, so that its
    // dependents wait for all of them.
    else if (own.length > 0)
      add(position, { needs: left.map((item) => places.get(item)!), durationMs: 0 });
  }
  return steps;
}
