/**
 * Runs produce more values and short logs than the state should hold. All of them must remain
 * readable and reusable, although commands are duplicated and nodes fail.
 */
import { TAIL_LENGTH_MAX } from '../../../src/core/cell/spec/limits.ts';
import type { ModuleSpec, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { packsOfRun } from '../../../src/core/cell/state/packs/refs.ts';
import type { DryRun, RunResults, RunView } from '../../../src/runtime/api.ts';
import type { QueryName, ArgumentOf } from '../../../src/runtime/client/queries.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { outputOf, TEXT_VARIABLE, textOutput } from '../../workload/behaviour.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { decodeCommand } from '../../../src/protocol/command-codec.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';

export const largeResults: Scenario = {
  name: 'large-results',
  description: 'large values and many short logs survive failures, and are reused from their blobs',
  proof: { argument: 'The scenario compares every value and log, and counts executions.' },
  scenery: { nodes: 3, slots: 64 },
  play(scene) {
    duplicatePackCommands(scene);
    const modules = sweep(520, 2100, { cache: true });
    // This result needs more than one log entry.
    modules[0] = sweep(1, 300_000)[0]!;
    const key = scene.submit(modules);
    const { number: run, runId } = scene.demandSuccess(key, 60_000);
    const isPacked = (): boolean =>
      scene.runOf(key)!.valuesBytes + scene.runOf(key)!.tailsLength === 0;
    const demandPacked = (): void =>
      scene.demandWithin('L2', 60_000, isPacked, 'the results stay in the state');
    demandPacked();
    const others = scene.others(scene.leader);
    scene.blackout();
    scene.bootAll(others);
    scene.newLeader(others);
    for (const node of others) demandWhole(scene, node, key, modules);

    const demandReuse = (again: string, taken: readonly ModuleSpec[], executions: number): void => {
      scene.demandSuccess(again, 60_000);
      const { length } = scene.executionsOf(again);
      scene.demand('S19', length === executions, `run ${again} executed ${length} modules`);
      demandPacked();
      demandWhole(scene, scene.leader, again, taken);
    };
    const few = modules.slice(1, 4);
    demandPredictedReuse(scene, { modules: few });
    demandReuse(scene.submit(few, { key: 'cached' }), few, 0);
    const plain = sweep(4, 2100).slice(1);
    const resumes = {
      run: runId,
      modules: plain.map((_, at) => ({ module: at, earlier: at + 1, forced: false })),
    };
    const spec = { name: 'drill', params: {}, env: {}, bundles: {}, modules: plain, resumes };
    demandPredictedReuse(scene, spec);
    demandReuse(scene.submitRun(spec, { key: 'resumed' }), plain, 0);
    const rerun = {
      type: 'rerun',
      requestKey: 'rerun',
      run,
      failedOnly: false,
      modules: [0],
    } as const;
    const { process, runtime } = scene.leader.incarnation!;
    process.run(() =>
      runtime.request(rerun, (_error, reply) => {
        if (reply?.type === 'run') scene.cluster.checkers.requests.answered('rerun', reply.runId);
      }),
    );
    demandReuse('rerun', modules, 1);

    for (const { incarnation } of others)
      for (const cid of packsOfRun(scene.runOf(key)!).keys())
        incarnation!.process.run(() => incarnation!.runtime.blobs.remove(cid, () => undefined));
    scene.run(6000);
    const { rows } = read(scene, scene.leader, 'results', key) as RunResults;
    const isLoud = rows.every(({ valuesUnavailable }) => valuesUnavailable === true);
    scene.demand('S24', isLoud, 'values without a reachable copy are not reported');
    const last = modules.slice(-2);
    demandReuse(scene.submit(last, { key: 'lost' }), last, last.length);
  },
};

export function sweep(
  count: number,
  length: number,
  more: Partial<ModuleSpec> = {},
  durationMs = 5,
): ModuleSpec[] {
  // Each module has its own cache key.
  return modulesOf(count, { kind: 'ok', durationMs }, more).map((module) => ({
    ...module,
    env: { [TEXT_VARIABLE]: String(length), OWN: module.name },
  }));
}

function duplicatePackCommands(scene: Scene): void {
  const repeated = new Set<number>();
  scene.cluster.checkers.watch({
    applied({ node, entry, command }) {
      const replica = scene.cluster.leader()?.replica;
      if (replica === undefined || replica !== node.replica) return;
      if (command === undefined || repeated.has(entry.index)) return;
      const stored = decodeCommand(entry.data);
      if (!['pack', 'unpack', 'commandPart'].includes(stored.type)) return;
      repeated.add(replica.nextIndex);
      replica.propose(stored);
    },
  });
}

function read(scene: Scene, node: SimNode, query: 'run' | 'results', key: string): unknown {
  return ask(scene, node, query, scene.runOf(key)!.runId);
}

function demandPredictedReuse(scene: Scene, spec: Pick<RunSpec, 'modules' | 'resumes'>): void {
  const encoded = encodeSpec({ name: 'drill', params: {}, env: {}, bundles: {}, ...spec });
  const answer = ask(scene, scene.leader, 'dryRun', { bytes: String.fromCharCode(...encoded) });
  if (answer instanceof Error) return scene.demand('S24', false, answer.message);
  for (const { name, action, reason } of (answer as DryRun).modules)
    scene.demand('S24', action === 'reuse', `a dry run would not reuse ${name}: ${reason}`);
}

function ask<Name extends QueryName>(
  scene: Scene,
  node: SimNode,
  query: Name,
  argument: ArgumentOf<Name>,
): unknown {
  let answer: unknown;
  const { process, runtime } = node.incarnation!;
  process.run(() =>
    runtime.read(query, argument, false, (error, value) => (answer = error ?? value)),
  );
  scene.until('the answer', () => answer !== undefined, 20_000, 5);
  return answer;
}

export function demandWhole(
  scene: Scene,
  node: SimNode,
  key: string,
  modules: readonly ModuleSpec[],
): void {
  const view = read(scene, node, 'run', key);
  if (view instanceof Error) return scene.demand('S24', false, view.message);
  for (const [at, { name, env }] of modules.entries()) {
    const { values, tail } = (view as RunView).moduleList[at]!;
    const text = textOutput(Number(env[TEXT_VARIABLE]), outputOf(name, {}));
    const isWhole = values['text'] === text && tail === text.slice(-TAIL_LENGTH_MAX);
    scene.demand('S24', isWhole, `${name} of run ${key} lost its value or its log`);
  }
}
