/** Names whatever a simulation leaves out of a run that could change its answer. */
import { isNameTool, isOwnTool } from '../../src/core/cell/spec/builtin-tools.ts';
import { filesOfRow, submittedRows } from '../../src/core/cell/spec/lists/rows.ts';
import type { ModuleSpec, Requires, RunSpec } from '../../src/core/cell/spec/types.ts';
import { commaList } from '../../src/core/text/list.ts';
import { kindOf, workerTypeOf } from '../../src/records/actions.ts';
import { hasComputedItems, hasUnknownCondition } from './simulated.ts';

const NAMES_MAX = 3;

export interface Simplification {
  readonly appliesTo: (module: ModuleSpec, spec: RunSpec) => boolean;
  /** What the simulation does instead. It follows the names of the modules. */
  readonly text: string;
}

/** These apply both to a pipeline and to the copy of a real run. */
export const commonSimplifications: readonly Simplification[] = [
  {
    appliesTo: ({ cache }) => cache === true,
    text: 'no cached result is reused',
  },
  {
    appliesTo: ({ container, serviceContainers, packages, npmPackages, caches }) =>
      [container, serviceContainers, packages, npmPackages, caches].some(Boolean),
    text: 'preparing images, packages and dependency caches takes no time',
  },
  {
    appliesTo: ({ secrets }) => secrets !== undefined,
    text: 'the secrets are assumed to exist',
  },
  {
    appliesTo: ({ publishes }) => publishes !== undefined,
    text: 'publishing is simulated as an ordinary module, on a share that every node has',
  },
  {
    appliesTo: ({ checkpoint }) => checkpoint !== undefined,
    text: 'a restart is assumed to continue from the last checkpoint',
  },
  {
    appliesTo: ({ action }) => workerTypeOf(action) !== undefined,
    text: 'runs on a node instead of an HTTP worker',
  },
  {
    appliesTo: ({ action }) => kindOf(action).requiredFunction !== undefined,
    text: 'runs as a command on any node instead of as a registered function',
  },
];

const simplifications: readonly Simplification[] = [
  {
    appliesTo: hasComputedItems,
    text: "simulated as one execution, because the foreach items come from another module's output",
  },
  {
    appliesTo: ({ requires, foreach }) =>
      restrictsNodes(requires) ||
      (foreach?.source.type === 'list' && foreach.source.requires?.some(restrictsNodes) === true),
    text: 'every simulated node meets the requirements, and has unlimited memory and GPUs',
  },
  {
    appliesTo: hasUnknownCondition,
    text: '`if` is assumed to be true, because it reads a value that only a real run has',
  },
  {
    appliesTo: ({ wait }) => wait !== undefined && wait.kind !== 'duration',
    text: 'the approval or event is assumed to arrive after the default duration',
  },
  {
    appliesTo: (module) =>
      (module.files?.inputs.length ?? 0) > 0 ||
      module.foreach?.source.type === 'param' ||
      submittedRows(module).some((row) => filesOfRow(row).length > 0),
    text: 'transferring the input files takes almost no time',
  },
  ...commonSimplifications,
];

/** Returns one note for each simplification that applies to the run. */
export function remarksOn(spec: RunSpec, made = simplifications): string[] {
  const remarks = made.flatMap(({ appliesTo, text }) => {
    const names = spec.modules.filter((module) => appliesTo(module, spec)).map(({ name }) => name);
    return names.length === 0 ? [] : [`${commaList(names, NAMES_MAX)}: ${text}`];
  });
  if (spec.concurrency !== undefined)
    remarks.push(`no run outside the simulation is in the group ${spec.concurrency.group}`);
  return remarks;
}

function restrictsNodes({ memory, labels, os, arch, tools, gpu }: Requires): boolean {
  return (
    memory > 0 ||
    gpu !== undefined ||
    [labels, os, arch].some(({ length }) => length > 0) ||
    Object.keys(tools).some((tool) => isNameTool(tool) || !isOwnTool(tool))
  );
}
