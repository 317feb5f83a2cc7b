/**
 * Encodes run specs. The encoding is positional, so hashes and bytes do not depend on the order of
 * keys.
 */
import { EncodedReader, damaged, type EncodedValue } from '../../../lib/encoded-value.ts';
import { mapInSlices, runToCompletion, type Slice } from '../../../lib/slice.ts';
import { moduleSummary, moduleTemplate } from '../../../../records/module.ts';
import { runRest } from '../../../../records/run.ts';
import { recordCodecOf, readRecord, recordText } from './record-encoding.ts';
import { summaryModule } from '../summary-spec.ts';
import type { ModuleSpec, RunSpec } from '../types.ts';

const template = recordCodecOf(moduleTemplate, 'module spec');
const summaryPlain = recordCodecOf(moduleSummary, 'module summary');
const restPlain = recordCodecOf(runRest, 'spec');

/** Encoding one module costs this many `Slice` steps. */
const MODULE_STEPS = 20;

/**
 * Encodes a spec in slices.
 * @param summary Whether it is the reduced spec of a finished run.
 */
export function* encodeSpecInSlices(
  spec: RunSpec,
  summary: boolean,
  slice: Slice,
): Generator<undefined, EncodedValue> {
  const modules: EncodedValue[] = [];
  for (const module of spec.modules) {
    modules.push([
      module.name,
      module.needs,
      ...(summary ? summaryPlain : template).fields(module),
    ]);
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  return [
    spec.name,
    recordText(spec.params),
    recordText(spec.env),
    recordText(spec.bundles),
    modules,
    ...restPlain.fields(spec),
  ];
}

/**
 * Decodes a spec. The caller must still validate it with `specProblem`.
 * @throws SkeinError LOG_DAMAGED
 */
export function readSpec(plain: EncodedValue, summary: boolean): RunSpec {
  return runToCompletion((slice) => readSpecInSlices(plain, summary, slice));
}

export function* readSpecInSlices(
  plain: EncodedValue,
  summary: boolean,
  slice: Slice,
): Generator<undefined, RunSpec> {
  const reader = new EncodedReader(plain, 'spec');
  const name = reader.text();
  const params = readRecord(reader) as RunSpec['params'];
  const env = readRecord(reader) as RunSpec['env'];
  const bundles = readRecord(reader) as RunSpec['bundles'];
  const read = (item: EncodedValue): ModuleSpec =>
    readModule(new EncodedReader(item, 'module spec'), summary);
  const modules = yield* mapInSlices(reader.list(), read, 2 * MODULE_STEPS, slice);
  const rest = restPlain.read(reader);
  reader.end();
  return { name, params, env, bundles, modules, ...rest };
}

function readModule(reader: EncodedReader, summary: boolean): ModuleSpec {
  const name = reader.text();
  const needs = numbers(reader.list());
  const module = summary
    ? summaryModule(name, needs, summaryPlain.read(reader))
    : { name, needs, ...template.read(reader) };
  reader.end();
  return module;
}

function numbers(list: readonly EncodedValue[]): number[] {
  return list.map((item) => {
    if (typeof item !== 'number') throw damaged('the dependencies of a module are not numbers');
    return item;
  });
}
