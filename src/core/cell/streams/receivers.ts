/** Says who receives the results of a run's items: the client, a publisher, or nobody. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { filesOf } from '../spec/files/files.ts';
import type { RunSpec } from '../spec/run-types.ts';
import { openNeeds } from '../state/accessors.ts';
import { intermediateFiles } from '../state/files/copies.ts';
import { isRunFinal, type ModuleRecord, type RunRecord } from '../state/state.ts';

/** An output of a `foreach` module that only one publisher consumes. */
export interface StreamedOutput {
  /** The positions of the two modules in the spec. */
  readonly producer: number;
  readonly publisher: number;
  readonly output: string;
  /** The position among the publisher's inputs. */
  readonly input: number;
}

const outputsBySpec = new WeakMap<RunSpec, readonly StreamedOutput[]>();

/** Returns the outputs that can be published in rounds, and dropped afterwards. */
export function streamedOutputs(spec: RunSpec): readonly StreamedOutput[] {
  return getOrCreate(outputsBySpec, spec, () => findStreamedOutputs(spec));
}

function findStreamedOutputs({ modules, policy, readerNode }: RunSpec): StreamedOutput[] {
  // A barrier forbids rounds beside the items, and a reader downloads all artifacts at the end.
  if (policy?.barrier === 'wave' || readerNode !== undefined) return [];
  if (modules.every(({ publishes }) => publishes === undefined)) return [];
  const consumed = new Set(
    modules.flatMap(intermediateFiles).map(({ module, output }) => `${module} ${output}`),
  );
  return modules.flatMap((module, publisher) => {
    if (module.publishes === undefined) return [];
    const { inputs } = filesOf(module);
    return inputs.slice(0, inputs.length - module.publishes.others.length).flatMap((one, input) => {
      if ('param' in one || modules[one.module]!.foreach === undefined) return [];
      if (consumed.has(`${one.module} ${one.output}`)) return [];
      return [{ producer: one.module, publisher, output: one.output, input }];
    });
  });
}

export function outputsOfPublisher({ run, index }: ModuleRecord): StreamedOutput[] {
  return streamedOutputs(run.spec).filter(({ publisher }) => publisher === index);
}

/** Whether some files of a live run could be dropped before it ends. */
export function canStream(run: RunRecord): boolean {
  if (isRunFinal(run.phase)) return false;
  return run.spec.delivers === true || streamedOutputs(run.spec).length > 0;
}

/** Whether a module is an item whose results the client or a publisher receives. */
export function hasReceiver({ run, template, item }: ModuleRecord): boolean {
  if (item === -1) return false;
  if (run.spec.delivers === true) return true;
  return streamedOutputs(run.spec).some(({ producer }) => producer === template);
}

/** Whether a module is a publisher that works in rounds. */
export function worksInRounds({ run, index }: ModuleRecord): boolean {
  return run.streams && streamedOutputs(run.spec).some(({ publisher }) => publisher === index);
}

/** Whether a claim of the module can be sent to its node. Only a round may overlap a dependency. */
export function mayBeAssigned(module: ModuleRecord): boolean {
  return openNeeds(module) === 0 || worksInRounds(module);
}
