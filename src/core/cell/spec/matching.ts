/** Matches a module's requirements against a node's capabilities. */
import type { GpuRequest } from '../../../records/gpus.ts';
import { canServeAll } from '../../lib/gpus/assignment.ts';
import { gpuRequestText, gpuSizesText } from '../../lib/gpus/text.ts';
import { Hasher } from '../../lib/hash.ts';
import { versionFits } from '../../lib/version-range.ts';
import { sizeText } from '../../text/size.ts';
import {
  absenceTool,
  ENGINE_TOOL,
  isNameTool,
  ISOLATION_TOOL,
  isOwnTool,
  providesFixedPath,
  requiredNodeName,
  SANDBOX_TOOL,
  PACKAGES_TOOL,
} from './builtin-tools.ts';
import type { Capabilities, ModuleSpec, Requires } from './types.ts';
import { kindOf, workerTypeOf } from '../../../records/actions.ts';
import type { NodeId } from '../../lib/ids.ts';
import { isSharePath, shareOfTool } from './shares/share-path.ts';
import { fixedPathRemedy } from '../../text/fixed-path-remedy.ts';
import { nativeToolText } from './native-platform.ts';

/** CPU is counted in thousandths of a slot, so that sums of fractions are exact in any order. */
export const MILLI = 1_000;

/** Removes the rounding errors of a sum of fractional slots. */
export function roundSlots(slots: number): number {
  // Adding 0 turns -0 into 0.
  return Math.round(slots * MILLI) / MILLI + 0;
}

/**
 * The resources and features that a module needs from its node. Modules of a run with equal
 * requirements share one object.
 */
export interface Requirement {
  /** Equal requirements have equal keys. */
  readonly key: string;
  readonly milliCpu: number;
  readonly memory: number;
  readonly requires: Requires;
  /** The function that the embedding program must have registered, or ''. */
  readonly function: string;
  /** The type of work that an HTTP worker must take, or '' if a node runs the module. */
  readonly workerType: string;
  /** Whether any node with enough CPU and memory can run the module. */
  readonly anywhere: boolean;
  /** Whether the module may be assigned GPUs. `gpusOn` gives their number for one node. */
  readonly usesGpus: boolean;
  /** The only node that may run the module. `fits` and `lacking` ignore it, but `nodeFits` does not. */
  readonly node?: NodeId;
  /** Set if the node must provide `fixed-path`. */
  readonly fixedPath?: true;
}

export const anyRequires: Requires = { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] };

export function requirementOf(
  module: Pick<ModuleSpec, 'requires' | 'action' | 'fixedPath'>,
): Requirement {
  const { requires, action } = module;
  const own = plainRequirementOf(requires, action);
  if (module.fixedPath !== true) return own;
  return { ...own, key: shorten(`${own.key} fixed-path`), anywhere: false, fixedPath: true };
}

/** Returns a requirement that a node meets whether or not it provides `fixed-path`. */
export function withoutFixedPath(requirement: Requirement): Requirement {
  if (requirement.fixedPath === undefined) return requirement;
  const { fixedPath: _dropped, key, ...rest } = requirement;
  return { ...rest, key: shorten(`${key} waived`) };
}

function plainRequirementOf(requires: Requires, action: ModuleSpec['action']): Requirement {
  const registered = kindOf(action).requiredFunction?.(action) ?? '';
  const workerType = workerTypeOf(action) ?? '';
  const tools = Object.entries(requires.tools).sort(([a], [b]) => (a < b ? -1 : 1));
  const anywhere =
    registered === '' &&
    workerType === '' &&
    requires.gpu === undefined &&
    requires.programs === undefined &&
    requires.labels.length === 0 &&
    tools.length === 0 &&
    requires.os.length === 0 &&
    requires.arch.length === 0;
  const milliCpu = Math.round(requires.cpu * MILLI);
  const { gpu } = requires;
  const sizes = `${milliCpu}/${requires.memory}${gpu === undefined ? '' : `/${gpu.count}x${gpu.memory}`}`;
  const key = anywhere
    ? sizes
    : `${sizes}/${JSON.stringify([registered, [...requires.labels].sort(), tools, [...requires.os].sort(), [...requires.arch].sort(), ...(requires.programs ?? [])])}`;
  return {
    key: shorten(workerType === '' ? key : `${workerType} ${key}`),
    milliCpu,
    memory: requires.memory,
    requires,
    function: registered,
    workerType,
    anywhere,
    usesGpus: gpu !== undefined || requires.labels.some((label) => /^gpu(?:=|$)/.test(label)),
  };
}

/** Restricts a requirement to one node, if one is given. */
export function pinnedTo(requirement: Requirement, node: NodeId | undefined): Requirement {
  if (node === undefined) return requirement;
  return { ...requirement, key: shorten(`${requirement.key}@${node}`), anywhere: false, node };
}

export function allowsNode({ node }: Requirement, candidate: NodeId): boolean {
  return node === undefined || node === candidate;
}

/** Whether this node could run the module if it were idle. */
export function nodeFits(
  requirement: Requirement,
  node: NodeId,
  capabilities: Capabilities,
): boolean {
  return allowsNode(requirement, node) && fits(requirement, capabilities);
}

const ONE_GPU: GpuRequest = { count: 1, memory: 0 };

/**
 * Returns the devices that a module is assigned on a node, or undefined for none. On a node that
 * hides its devices, the label `gpu` counts as a request for one, or the module would see none.
 */
export function gpusOn(
  { usesGpus, requires }: Requirement,
  { hidesGpus, gpuDevices }: Capabilities,
): GpuRequest | undefined {
  if (!usesGpus) return undefined;
  return requires.gpu ?? (hidesGpus === true && gpuDevices !== undefined ? ONE_GPU : undefined);
}

function shorten(key: string): string {
  return key.length <= 64 ? key : `#${new Hasher().text(key).hex()}`;
}

export function totalMilliCpu(capabilities: Capabilities): number {
  return Math.round(capabilities.slots * MILLI);
}

export function hasLabel(
  capabilities: Pick<Capabilities, 'gpus' | 'labels'>,
  label: string,
): boolean {
  const equals = label.indexOf('=');
  const name = equals === -1 ? label : label.slice(0, equals);
  if (name === 'gpu' && equals === -1 && capabilities.gpus.length > 0) return true;
  if (!Object.hasOwn(capabilities.labels, name)) return false;
  return equals === -1 || capabilities.labels[name] === label.slice(equals + 1);
}

/** Returns the entry of `lacking` for a node that does not advertise this name. */
export function lackOfName(name: string): string {
  return `the name ${name}`;
}

/**
 * Describes each requirement that a node does not meet even when idle. The list is empty if the
 * node can run the module.
 */
export function lacking(requirement: Requirement, capabilities: Capabilities): string[] {
  if (requirement.workerType !== '') return ['an HTTP worker'];
  const { requires } = requirement;
  const lacks: string[] = [];
  let isOld = false;
  if (requires.os.length > 0 && !requires.os.includes(capabilities.os))
    lacks.push(`os ${requires.os.join(' or ')} (has ${capabilities.os})`);
  if (requires.arch.length > 0 && !requires.arch.includes(capabilities.arch)) {
    lacks.push(`arch ${requires.arch.join(' or ')} (has ${capabilities.arch})`);
  }
  for (const label of requires.labels)
    if (!hasLabel(capabilities, label)) lacks.push(`label ${label}`);
  for (const [tool, range] of Object.entries(requires.tools)) {
    const version = Object.hasOwn(capabilities.tools, tool) ? capabilities.tools[tool]! : undefined;
    const native = nativeToolText(tool, range);
    if (native !== undefined) {
      if (version === undefined) lacks.push(native);
      else if (!versionFits(version, range)) lacks.push(`${native} (has ${version})`);
    } else if (version === undefined && isNameTool(tool))
      lacks.push(lackOfName(requiredNodeName(requires)!));
    else if (version === undefined && tool === ISOLATION_TOOL)
      lacks.push("isolation for a fork's code (see `skein service install --isolate`)");
    else if (version === undefined && isOwnTool(tool)) isOld = true;
    else if (version === undefined && tool === ENGINE_TOOL)
      lacks.push('a running container engine (Docker or podman)');
    else if (version === undefined && tool === PACKAGES_TOOL)
      lacks.push(
        'micromamba for `packages` (install it on the PATH; see https://mamba.readthedocs.io)',
      );
    else if (version === undefined && tool === SANDBOX_TOOL)
      lacks.push('a working bubblewrap for `sandbox`');
    else if (version === undefined && isSharePath(tool)) lacks.push(`share ${shareOfTool(tool)}`);
    else if (version === undefined)
      lacks.push(range === '*' ? `tool ${tool}` : `tool ${tool} ${range}`);
    else if (!versionFits(version, range))
      lacks.push(`tool ${tool} ${range} (has ${version || 'an unknown version'})`);
  }
  for (const program of requires.programs ?? [])
    if (Object.hasOwn(capabilities.tools, absenceTool(program)))
      lacks.push(`the program ${program}`);
  if (requirement.fixedPath === true && !providesFixedPath(capabilities))
    lacks.push(`support for \`fixed-path\` (${fixedPathRemedy(capabilities.os)})`);
  if (isOld) lacks.push('a newer version of Skein');
  if (requirement.function !== '' && !capabilities.functions.includes(requirement.function))
    lacks.push(`function ${requirement.function}`);
  if (requirement.milliCpu > totalMilliCpu(capabilities))
    lacks.push(
      `${requirement.milliCpu / MILLI} cpu slot${requirement.milliCpu === MILLI ? '' : 's'} (has ${capabilities.slots})`,
    );
  if (requirement.memory > capabilities.memory)
    lacks.push(`${sizeText(requirement.memory)} of memory (has ${sizeText(capabilities.memory)})`);
  const { gpuDevices = [] } = capabilities;
  if (requires.gpu !== undefined && !canServeAll(gpuDevices, [requires.gpu]))
    lacks.push(`${gpuRequestText(requires.gpu)} (has ${gpuSizesText(gpuDevices)})`);
  return lacks;
}

/** Whether an idle node with these capabilities could run the module. */
export function fits(requirement: Requirement, capabilities: Capabilities): boolean {
  if (
    requirement.milliCpu > totalMilliCpu(capabilities) ||
    requirement.memory > capabilities.memory
  )
    return false;
  return requirement.anywhere || lacking(requirement, capabilities).length === 0;
}
