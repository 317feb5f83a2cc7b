/** The cluster that somebody has, with what is left of its runs, as the simulator plays it. Pure. */
import type { Step as Simulated, Works } from '../../../sim/browser/works.ts';
import type { NodeListJson } from '../../io/http/views/cluster.ts';
import type { RunTableJson } from '../../io/http/views/runs.ts';
import { RunModel, stateOf } from '../run/run-model.ts';
import { inOrder, stepsOf, sumOf } from '../run/steps.ts';
import { amount } from '../ui/format.ts';

/** All machines run in one thread of the browser. */
const MACHINES_MAX = 25;
const STEPS_MAX = 2000;
const SLOTS_MAX = 1024;
const NAME_LENGTH_MAX = 50;
/** Of a step that no other like it has told. */
const UNKNOWN_MS = 5000;
/** Nobody watches for an hour: with longer steps all of them are quicker. */
const LONGEST_MS = 20_000;
/** One of the examples that the simulator has. */
const SOME_WORK = 'thumbnails';
/** Long enough to see what runs there, and short enough for it to be still running. */
const KILLED_AFTER_MS = 1000;
/** What runs now is still running then. */
const LEFT_MS_MIN = 2 * KILLED_AFTER_MS;

/** What a story says besides what is done. */
export interface OwnCluster {
  /** As in an address. */
  readonly story: string;
  readonly works: Works;
  /** What is not as in reality, in sentences. */
  readonly remarks: readonly string[];
}

type Node = NodeListJson['nodes'][number];

/** @param victim id of the machine that dies; '' = none. @param nowMs by the clock of the nodes. */
export function ownCluster(
  nodes: readonly Node[],
  tables: readonly RunTableJson[],
  victim: string,
  nowMs: number,
): OwnCluster {
  const rank = ({ nodeId, role }: Node): number =>
    nodeId === victim ? 0 : ['leader', 'voter', 'standby', 'worker'].indexOf(role) + 1;
  const kept = new Set(nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, MACHINES_MAX));
  const shown = nodes.filter((node) => kept.has(node));
  const remarks: string[] = [];
  if (shown.length < nodes.length)
    remarks.push(`Showing ${MACHINES_MAX} of ${amount(nodes.length, 'node')}.`);
  const places = (which: (node: Node) => boolean): number[] =>
    shown.flatMap((node, at) => (which(node) ? [at + 1] : []));
  const first = [
    ...places((node) => node.role === 'leader' && !isAway(node)),
    ...places((node) => node.role === 'voter' && !isAway(node)),
  ];
  const works = worksOf(tables, shown, nowMs, remarks);
  const submitted = Object.keys(works).filter((name) =>
    works[name]!.every(({ running }) => running === undefined),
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
    // Somebody has to be there.
    ...(away.length === 0 || away.length === shown.length ? [] : [`away=${away.join(',')}`]),
    ...(deeds.length === 0 ? [] : [`do=${deeds.join(';')}`]),
  ].join('&');
  return { story, works, remarks };
}

function isAway({ state }: Node): boolean {
  return state === 'dead' || state === 'suspect';
}

/** Each has a name of its own here. */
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
  tables: readonly RunTableJson[],
  nodes: readonly Node[],
  nowMs: number,
  remarks: string[],
): Works {
  const works: Record<string, readonly Simulated[]> = {};
  let room = STEPS_MAX;
  for (const table of tables) {
    const steps = stepsLeft(table, nodes, nowMs);
    if (steps.length > room)
      remarks.push(`Simulating ${room} of ${amount(steps.length, 'module')} in ${table.run.name}.`);
    // Each needs only steps before it.
    if (room > 0 && steps.length > 0)
      works[`${table.run.name} #${table.run.shortId}`] = steps.slice(0, room);
    room -= Math.min(room, steps.length);
  }
  const all = Object.values(works).flat();
  const longestMs = Math.max(0, ...all.map(({ durationMs }) => durationMs));
  const quicker = Math.max(1, Math.ceil(longestMs / LONGEST_MS));
  if (quicker > 1) remarks.push(`Modules run ${quicker} times faster than in reality.`);
  const scaled = (ms: number): number => Math.round(ms / quicker);
  return Object.fromEntries(
    Object.entries(works).map(([name, steps]) => [
      name,
      steps.map(({ running, ...step }) => {
        const durationMs = scaled(step.durationMs);
        if (running === undefined) return { ...step, durationMs };
        const ranMs = scaled(running.ranMs);
        return {
          ...step,
          durationMs: Math.max(durationMs, ranMs + LEFT_MS_MIN),
          running: { ...running, ranMs },
        };
      }),
    ]),
  );
}

/** What has not ended; all of a run that has. In an order in which each step stands behind those that it needs. */
function stepsLeft(table: RunTableJson, nodes: readonly Node[], nowMs: number): Simulated[] {
  const { demands = [], modules } = table;
  const model = new RunModel(table);
  const { list, stepOf } = stepsOf(model);
  const isOver = table.run.finishedAt !== null;
  const ranMs = (position: number): number =>
    isOver || stateOf(model.phases[position]!) !== 'running'
      ? 0
      : Math.max(0, nowMs - model.startedAt[position]!);
  // Of a step of which none has ended it is only known for how long they have been running.
  const typicalMs = list.map(
    (step) =>
      sumOf(step, model).typicalMs ||
      step.members.reduce((most, position) => Math.max(most, 2 * ranMs(position)), UNKNOWN_MS),
  );
  const isLeft = (position: number): boolean =>
    isOver || ['waiting', 'ready', 'running'].includes(stateOf(model.phases[position]!));
  const placeOf = (name: string | undefined): number =>
    nodes.findIndex((node) => node.name === name);
  const demandsOf = (position: number): Partial<Simulated> => {
    const demand = demands[modules.demand?.[position] ?? -1];
    if (demand === undefined) return {};
    const { slots, effectful, nodes: fitting } = demand;
    const only = fitting?.map((at) => placeOf(table.nodes[at])).filter((at) => at !== -1);
    return { cpu: slots, effectful, ...(only && { only }) };
  };
  const runningOf = (position: number): Partial<Simulated> => {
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
  const steps: Simulated[] = [];
  /** Where it stands in `steps`; -1 = it is done. */
  const places = new Map<number, number>();
  const add = (position: number, step: Omit<Simulated, 'name'>): void => {
    places.set(position, steps.length);
    steps.push({ name: model.names[position]!, ...step });
  };
  for (const position of inOrder(model.needs, model.itemOf)) {
    const durationMs = typicalMs[stepOf[position]!]!;
    const needs = model.needs[position]!.map((need) => places.get(need)!).filter(
      (need) => need !== -1,
    );
    const own = items[position]!;
    const left = (own.length === 0 ? [position] : own).filter(isLeft);
    for (const one of left) add(one, { needs, durationMs, ...demandsOf(one), ...runningOf(one) });
    if (left.length === 0) places.set(position, -1);
    // What needs a module with items needs all of them: it stands behind them and takes no time.
    else if (own.length > 0)
      add(position, { needs: left.map((item) => places.get(item)!), durationMs: 0 });
  }
  return steps;
}
