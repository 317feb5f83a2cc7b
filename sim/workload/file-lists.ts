/** Gives simulated runs a `foreach` over submitted files, whose copies are spread in stripes. */
import { filesOfParam } from '../../src/core/cell/spec/files/files.ts';
import { STRIPES } from '../../src/core/cell/spec/limits.ts';
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { isRunFinal, type CellState } from '../../src/core/cell/state/state.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { commandOf, type BehaviourKind } from './behaviour.ts';
import { uploadBlob } from './bundles.ts';
import { blobsOfList, isCorruptBlob, listOf, simBlobOf } from './files.ts';

const PARAM = 'films';
const LIST_RATE = 0.5;
const READER_RATE = 0.5;
const LOCAL_READER_RATE = 0.5;
/** The first length is too short to be spread. */
const LENGTHS = [STRIPES - 1, STRIPES, STRIPES + 7, 2 * STRIPES + 1];
/** Lists begin at one of a few files, so some are equal and others share files across stripes. */
const FIRST_FILES = [0, 10, 100, 110, 200, 300, 400, 500, 600, 700];

/** Adds a list to some runs, and sometimes names one of the nodes as the reader of the artifacts. */
export function withFileList(random: Prng, nodes: readonly SimNode[], spec: RunSpec): RunSpec {
  if (!random.chance(LIST_RATE)) return spec;
  const first = random.pick(FIRST_FILES);
  const count = random.pick(LENGTHS);
  const files = Array.from({ length: count }, (_, at) =>
    simBlobOf(new TextEncoder().encode(`film ${first + at}`)),
  );
  const size = files.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
  const list = { kind: 'tree', cid: listOf(files).cid, name: '', size, count };
  return {
    ...spec,
    params: { ...spec.params, [PARAM]: list },
    modules: [...spec.modules, drawModule(random)],
    ...(random.chance(READER_RATE) && {
      readerNode: random.pick(nodes).id,
      ...(random.chance(LOCAL_READER_RATE) && { isReaderLocal: true }),
    }),
  };
}

function drawModule(random: Prng): ModuleSpec {
  const kind = random.pick<BehaviourKind>(['ok', 'ok', 'ok', 'ok', 'late', 'flaky']);
  const durationMs = random.pick([10, 100, 400]);
  return {
    name: 'each-film',
    needs: random.chance(0.3) ? [0] : [],
    action: { type: 'run', command: commandOf({ kind, durationMs }) },
    env: {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 30_000,
    retry: { attempts: 2, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    effectful: random.chance(0.1),
    durationMs: 0,
    foreach: {
      source: { type: 'param', param: PARAM },
      failFast: random.chance(0.3),
      parallelMax: random.chance(0.1) ? 2 : 0,
    },
    ...(random.chance(0.3) && { files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } }),
  };
}

/**
 * Uploads a run's list and its files, if it has one.
 * @returns false if the node is down or its disk is full.
 */
export function uploadFileList(node: SimNode, { params }: RunSpec): boolean {
  return blobsOfList(filesOfParam(params, PARAM)?.cid).every((blob) => uploadBlob(node, blob));
}

/**
 * Uploads the files of live runs that none of these nodes has, so that the runs can finish. Only
 * one node gets them, so the cluster still has to find and copy every file itself.
 */
export function reuploadLostFiles(state: CellState, nodes: readonly SimNode[]): void {
  for (const { phase, spec } of state.runs.values()) {
    if (isRunFinal(phase)) continue;
    for (const blob of blobsOfList(filesOfParam(spec.params, PARAM)?.cid)) {
      const hasCopy = ({ blobs }: SimNode): boolean =>
        blobs.whole.has(blob.cid) && !isCorruptBlob(blobs, blob.cid);
      if (!nodes.some(hasCopy)) uploadBlob(nodes[0]!, blob);
    }
  }
}
