/** Puts awkward data into runs, and into what their simulated modules report. */
import { ERROR_MESSAGE_LENGTH_MAX, TAIL_LENGTH_MAX } from '../../src/core/cell/spec/limits.ts';
import type {
  FilesRef,
  Json,
  ModuleSpec,
  Outcome,
  RunSpec,
} from '../../src/core/cell/spec/types.ts';
import { JSON_DEPTH_MAX } from '../../src/core/lib/json-text.ts';
import { heldValues } from '../../src/core/lib/values/output-values.ts';
import { moduleTemplate } from '../../src/records/module.ts';
import { runRest } from '../../src/records/run.ts';
import { struct, text } from '../../src/records/shape.ts';
import { Prng } from '../kernel/prng.ts';
import { awkwardRecord } from './records.ts';
import { awkwardFileName, awkwardJson, awkwardMap, awkwardMarks, awkwardText } from './values.ts';

/** A module with this environment variable reports awkward data, for which it is the seed. */
const AWKWARD_VARIABLE = 'AWKWARD';
/** The output that repeats the seed, so that a checker can recognise the module's values anywhere. */
export const SEED_OUTPUT = 'seed';

/** One in this many awkward modules outputs a value that cannot be stored. */
const UNSTORABLE_EVERY = 30;

const { env, description } = moduleTemplate.fields;
const { origin, paths, given, tableWarnings } = runRest.fields;
/** The fields that may have any value without changing how a run is scheduled. */
const freeModuleFields = struct({ env, description });
const freeRunFields = struct({ env, origin, paths, given, tableWarnings });

export function withAwkwardData(random: Prng, spec: RunSpec): RunSpec {
  const drawn = awkwardRecord(random, freeRunFields);
  const params = awkwardMap(random, random.int(0, 2), () => awkwardJson(random));
  return {
    ...drawn,
    ...spec,
    env: { ...drawn.env, ...spec.env },
    params: { ...params, ...spec.params },
    modules: spec.modules.map((module) => awkwardModule(random, module)),
  };
}

function awkwardModule(random: Prng, module: ModuleSpec): ModuleSpec {
  const drawn = random.chance(0.3) ? awkwardRecord(random, freeModuleFields) : undefined;
  const seed = { [AWKWARD_VARIABLE]: String(random.next32()) };
  const changed = { ...drawn, ...module, env: { ...drawn?.env, ...module.env, ...seed } };
  const { foreach } = module;
  if (foreach?.source.type !== 'list') return changed;
  const values = foreach.source.values.map((one) =>
    typeof one === 'string' ? awkwardJson(random) : one,
  );
  return { ...changed, foreach: { ...foreach, source: { ...foreach.source, values } } };
}

/** Returns the further output values of a module. All its executions have the same ones. */
export function awkwardOutputs(spec: ModuleSpec): Record<string, Json> {
  const seed = spec.env[AWKWARD_VARIABLE];
  if (seed === undefined) return {};
  const random = new Prng(seed);
  const outputs = hasUnstorableOutput(spec)
    ? unstorableOutputs(random)
    : awkwardMap(random, random.int(1, 3), () => awkwardJson(random));
  return { ...outputs, [SEED_OUTPUT]: seed };
}

/** Whether the cluster must fail the module, even if its program succeeds. */
export function hasUnstorableOutput(spec: ModuleSpec): boolean {
  return Number(spec.env[AWKWARD_VARIABLE]) % UNSTORABLE_EVERY === 0;
}

function unstorableOutputs(random: Prng): Record<string, Json> {
  const depth = JSON_DEPTH_MAX + 2;
  return random.pick<Record<string, Json>>([
    { unstorable: Infinity },
    { unstorable: JSON.parse('['.repeat(depth) + ']'.repeat(depth)) as Json },
    { ['unstorable'.repeat(100)]: 1 },
  ]);
}

/** Adds awkward values, file names, dates and messages to the outcome of an awkward module. */
export function withAwkwardResults(spec: ModuleSpec, outcome: Outcome): Outcome {
  const seed = spec.env[AWKWARD_VARIABLE];
  if (seed === undefined) return outcome;
  const random = new Prng(seed).fork('outcome');
  const { ok, values, error, files, tail } = outcome;
  // Programs cut their output anywhere, even inside a surrogate pair.
  const printed = (max: number): string => awkwardText(random, text(max + 1)).slice(0, -1);
  return {
    ...outcome,
    ...(ok && { values: heldValues({ ...awkwardOutputs(spec), ...values }) }),
    ...(files && { files: withAwkwardFiles(random, files) }),
    error: error && { ...error, message: printed(ERROR_MESSAGE_LENGTH_MAX) },
    tail: tail || printed(TAIL_LENGTH_MAX),
  };
}

function withAwkwardFiles(
  random: Prng,
  files: Readonly<Record<string, FilesRef>>,
): Record<string, FilesRef> {
  const changed = (ref: FilesRef): FilesRef =>
    ref.kind === 'tree'
      ? ref
      : { ...ref, name: awkwardFileName(random), marks: awkwardMarks(random) };
  return Object.fromEntries(Object.entries(files).map(([output, ref]) => [output, changed(ref)]));
}
