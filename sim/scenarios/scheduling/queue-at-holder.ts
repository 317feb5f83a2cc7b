/**
 * Four modules need 16 MiB of files that are on one node with two slots. Transferring the files
 * takes seconds. If the modules are short, all four run on that node although another node is idle.
 * If they are long, two run on the other node, which fetches the files. Modules without inputs use
 * the idle slots meanwhile.
 */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { LARGE_OUTPUT } from '../../workload/files.ts';
import type { SimNode } from '../../sim-node.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scene } from '../scene.ts';
import type { Scenario } from '../scenario.ts';

const FILES = [0, 1, 2, 3].map((at) => `${LARGE_OUTPUT}${at}`);
const TAKERS = 4;

function named(
  name: string,
  durationMs: number,
  label: string,
  change: Partial<ModuleSpec> = {},
): ModuleSpec {
  const [module] = modulesOf(1, { kind: 'ok', durationMs }, { name, durationMs, ...change });
  return { ...module!, requires: { ...module!.requires, labels: [label] } };
}

/**
 * Returns a producer that runs on the holder, followed by the consumers of its files.
 * @param maker The producer's name, which determines the files' content.
 */
function graph(maker: string, takers: readonly ModuleSpec[]): ModuleSpec[] {
  const make = named(maker, 50, 'holder', {
    files: { inputs: [], outputs: FILES.map((name) => ({ name, pattern: name })) },
  });
  const inputs = FILES.map((output) => ({ variable: output.toUpperCase(), module: 0, output }));
  return [
    make,
    ...takers.map((module) => ({ ...module, needs: [0], files: { inputs, outputs: [] } })),
  ];
}

/** Counts the node's executions of modules whose name starts with `begin`. */
function countOn(scene: Scene, key: string, node: SimNode, begin = 'take'): number {
  return scene.executionsOf(key).filter((one) => one.node === node.id && one.name.startsWith(begin))
    .length;
}

export const queueAtHolder: Scenario = {
  name: 'queue-at-holder',
  description: 'modules run on the node that has their large inputs, unless its queue is too long',
  proof: {
    argument:
      'The same graph runs twice with different durations and must be placed differently. The ledger records where each module really ran.',
  },
  scenery: { nodes: 5, slots: 2, absent: 2, network: { bytesPerMs: 4_000 } },
  play(scene) {
    const workload = scene.idle();
    const [holder, other] = scene.cluster.nodes.slice(3) as [SimNode, SimNode];
    // The files are mostly padding and would compress to nothing, but this scenario depends on
    // transfer times.
    for (const node of [holder, other]) node.compresses = false;
    holder.capabilities = { labels: { holder: '', worker: '' } };
    other.capabilities = { labels: { other: '', worker: '' } };
    scene.boot(holder);
    scene.boot(other);
    scene.run(3000);
    // This first run lets the other node measure the network's bandwidth.
    scene.demandSuccess(scene.submit(graph('first', [named('look', 10, 'other')])), 60_000);
    const measured = other.runtime?.blobs.receiveBytesPerSecond ?? 0;
    scene.demand(
      'L2',
      measured > 1_000_000 && measured < 8_000_000,
      () =>
        `the network carries at most 4 MB/s, but ${other.name} measured ${measured} bytes per second`,
    );
    scene.run(2 * 1000);

    const takers = (durationMs: number): ModuleSpec[] =>
      Array.from({ length: TAKERS }, (_, at) => named(`take${at}`, durationMs, 'worker'));
    const short = scene.submit(graph('second', takers(600)));
    scene.until("the holder's slots to fill", () => countOn(scene, short, holder) === 2, 10_000, 1);
    const small = scene.submit(
      modulesOf(2, { kind: 'ok', durationMs: 100 }, { name: 'small' }).map((module, at) => ({
        ...module,
        name: `small${at}`,
        requires: { ...module.requires, labels: ['worker'] },
      })),
    );
    scene.demandSuccess(short, 20_000);
    scene.demand(
      'L2',
      countOn(scene, short, holder) === TAKERS && countOn(scene, short, other) === 0,
      () =>
        `${countOn(scene, short, other)} of ${TAKERS} short modules ran on a node without their inputs`,
    );
    scene.demandSuccess(small, 20_000);
    scene.demand(
      'L2',
      countOn(scene, small, other, 'small') === 2,
      'modules without inputs did not use the idle slots',
    );

    const long = scene.submit(graph('third', takers(20_000)));
    scene.demandSuccess(long, 120_000);
    scene.demand(
      'L2',
      countOn(scene, long, holder) === 2 && countOn(scene, long, other) === 2,
      () =>
        `${countOn(scene, long, other)} of ${TAKERS} long modules ran on the idle node; expected 2`,
    );
    scene.demandAllIsWell(workload);
  },
};
