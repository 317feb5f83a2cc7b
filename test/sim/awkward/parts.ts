/** Awkward values for the parts of commands and messages that have hand-written codecs. */
import { awkwardRecord, type Supplier } from '../../../sim/awkward/records.ts';
import {
  awkwardFileName,
  awkwardJson,
  awkwardMap,
  awkwardMarks,
  awkwardText,
} from '../../../sim/awkward/values.ts';
import { Prng } from '../../../sim/kernel/prng.ts';
import { simBlobOf } from '../../../sim/workload/files.ts';
import { commandShape } from '../../../src/core/cell/spec/commands.ts';
import {
  ERROR_MESSAGE_LENGTH_MAX,
  FILES_BYTES_MAX,
  FILES_COUNT_MAX,
  NAME_LENGTH_MAX,
  TAIL_LENGTH_MAX,
} from '../../../src/core/cell/spec/limits.ts';
import type { FilesRef, Outcome, ResultItem, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { heldValues } from '../../../src/core/lib/values/output-values.ts';
import type { AssignItem } from '../../../src/protocol/assign-codec.ts';
import { nodeCapabilities } from '../../../src/records/capabilities.ts';
import { moduleTemplate } from '../../../src/records/module.ts';
import { runRest } from '../../../src/records/run.ts';
import {
  added,
  list,
  number,
  struct,
  text,
  textMap,
  values,
  whole,
  type AnyShape,
  type CustomCodecShape,
  type Infer,
} from '../../../src/records/shape.ts';

const count = whole(0, Number.MAX_SAFE_INTEGER);
const real = number(-Infinity, Infinity);
const name = text(NAME_LENGTH_MAX, 1);
const message = text(2 * ERROR_MESSAGE_LENGTH_MAX, 1);
export const claim = struct({ run: count, module: count, fence: count });
export const { cid } = simBlobOf(new Uint8Array(1));

/** Checks a property for the seeds from 1 on, and names the first one that fails. */
export function forSeeds(seeds: number, property: (random: Prng) => void): void {
  for (let seed = 1; seed <= seeds; seed++)
    try {
      property(new Prng(String(seed)));
    } catch (error) {
      throw new Error(`seed ${seed} fails`, { cause: error });
    }
}

export function awkwardBytes(random: Prng): Uint8Array {
  return random.bytes(random.pick([0, 1, 23, 24, 256]));
}

export function awkwardFiles(random: Prng): FilesRef {
  const size = awkwardRecord(random, whole(0, FILES_BYTES_MAX));
  const kind = random.pick(['file', 'program', 'tree'] as const);
  return kind === 'tree'
    ? { kind, cid, size, name: '', count: awkwardRecord(random, whole(0, FILES_COUNT_MAX)) }
    : { kind, cid, size, name: awkwardFileName(random), count: 1, marks: awkwardMarks(random) };
}

function awkwardValues(random: Prng): Outcome['values'] {
  return heldValues(awkwardMap(random, random.int(0, 3), () => awkwardJson(random)));
}

const error = struct({
  code: name,
  message,
  step: added(0, name),
  keptDirectory: added(0, message),
});
const measurements = struct({
  exitCode: whole(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  tail: text(TAIL_LENGTH_MAX + 1),
  startedAt: real,
  durationMs: real,
  beginning: added(0, struct({ filesMs: real, beganMs: real })),
  remark: added(0, message),
  logIndex: added(0, name),
  memoryUsed: added(0, count),
  cpuMs: added(0, count),
});

export function awkwardOutcome(random: Prng, ok = random.chance(0.7)): Outcome {
  return {
    ...awkwardRecord(random, measurements),
    ok,
    values: awkwardValues(random),
    error: ok ? null : awkwardRecord(random, error),
    log: { cid, ...awkwardRecord(random, struct({ size: count, cut: count, cutAt: count })) },
    keepsOrder: true,
  };
}

export function awkwardResult(random: Prng): ResultItem {
  const files = awkwardMap(random, random.int(1, 2), () => awkwardFiles(random));
  return {
    ...awkwardRecord(random, struct({ ...claim.fields, generation: count, inputsHash: name })),
    outcome: { ...awkwardOutcome(random), files },
  };
}

export function awkwardAssignment(random: Prng): AssignItem {
  const fields = { generation: count, attempt: count, inputsHash: name, submitter: added(0, name) };
  return {
    ...awkwardRecord(random, struct({ ...claim.fields, ...fields })),
    needs: [awkwardValues(random)],
    inputs: [[awkwardFiles(random)]],
    inputHolders: [[]],
    checkpoint: awkwardFiles(random),
    item: { template: 0, number: 0, source: { type: 'value', value: awkwardJson(random) } },
  };
}

const modules = list(struct({ name, needs: values(count, 3), ...moduleTemplate.fields }), 2);

export function awkwardSpec(random: Prng): RunSpec {
  const texts = textMap(message, 3);
  return {
    ...awkwardRecord(
      random,
      struct({ name, env: texts, bundles: texts, modules, ...runRest.fields }),
    ),
    params: awkwardMap(random, random.int(0, 3), () => awkwardJson(random)),
  };
}

/** Stands in for a hand-written codec. It reads its values from a random generator. */
function drawn<T>(read: (random: Prng) => T): CustomCodecShape<T> {
  return { kind: 'byHand', write: (value) => value, read };
}

function declared<S extends AnyShape>(shape: S): CustomCodecShape<Infer<S>> {
  return drawn((random) => awkwardRecord(random, shape));
}

/** The declarations of all commands. Draw them with `commandParts`. */
export const anyCommand = commandShape({
  bytes: drawn(awkwardBytes),
  capabilities: declared(nodeCapabilities),
  claim: declared(claim),
  claims: declared(list(struct({ run: count, module: count, session: count }), 3)),
  files: drawn(awkwardFiles),
  lost: declared(list(struct({ run: count, module: count, generation: count }), 3)),
  packText: drawn((random) => awkwardText(random, message)),
  results: drawn((random) => [awkwardResult(random)]),
  running: declared(list(claim, 3)),
  spec: drawn(awkwardSpec),
});

export function commandParts(random: Prng): Supplier {
  return (_field, shape) => (shape.kind === 'byHand' ? shape.read(random) : undefined);
}
