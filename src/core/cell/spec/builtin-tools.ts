/**
 * Features of Skein that nodes advertise as tools, so that a module which needs one is assigned only
 * to a node that has it. Their names are in cache keys and stored specs, and never change.
 */
import type { Capabilities } from '../../../records/capabilities.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { Hasher } from '../../lib/hash.ts';

/**
 * The tool that a node advertises if it can copy a pipeline's source files into the working
 * directory (`files/source.ts`).
 */
export const SOURCE_TOOL = 'skein:source';

/** The tool that a node advertises if it supports `item.stem` and expressions in `outputs`. */
export const ITEM_PATHS_TOOL = 'skein:item-paths';

/**
 * The tool that a node advertises if it supports `grace`, `cache` with a key and a few other fields.
 */
export const LEVEL_3_TOOL = 'skein:level-3';

/** The tool that a node advertises if it gives selected items their `indexes` in the whole list. */
export const ITEM_INDEXES_TOOL = 'skein:item-indexes';

/** The tool that a node advertises if it can read the `itemDigests` of a long list. */
export const LONG_LISTS_TOOL = 'skein:long-lists';

/** The tool that a node advertises if it can read a module with `foreach: nodes`. */
export const EVERY_NODE_TOOL = 'skein:every-node';

/** The tool that a node advertises if it can read a table that a module wrote, and run its rows. */
export const TABLES_TOOL = 'skein:tables';

/** The tool that a node advertises if it can read the tables of `lists/table-outputs.ts`. */
export const NEWER_TABLES_TOOL = 'skein:tables-2';

/** The tool that a node advertises if it can run a module with `group-by`. */
export const GROUPS_TOOL = 'skein:groups';

/**
 * The tool that a node advertises if it sets `SKEIN_CPUS`. A command requires it if it mentions that
 * variable, and only then is the count part of its cache key.
 */
export const CPUS_TOOL = 'skein:cpus';

/** The tool that a node advertises if it can run a module with `steps`. */
export const STEPS_TOOL = 'skein:steps';

/** The tool that a node advertises if it withholds what a module with `cache: strict` does not name. */
export const STRICT_CACHE_TOOL = 'skein:strict-cache';

/** The tool that a node advertises if it can remove the leftovers of a published result. */
export const LEFTOVERS_TOOL = 'skein:leftovers';

/** The tool that a node advertises if an item of `skein exec` can have several files. */
export const ITEM_TREES_TOOL = 'skein:item-trees';

/** The tool that a node advertises if it can decrypt and mask secrets. */
export const SECRETS_TOOL = 'skein:secrets';

/** The tool that a node advertises if it keeps runs with limited secrets apart from other runs. */
export const LIMITED_SECRETS_TOOL = 'skein:limited-secrets';

/** The tool that a node advertises if it has the driver for Python functions. */
export const PYTHON_TOOL = 'skein:python';

/** The tool that a node advertises if its Python functions tell `1.0` from `1`. */
export const NUMBER_TYPES_TOOL = 'skein:number-types';

/**
 * The tool that a node advertises if it supports `home` and the newer names in expressions
 * (`records/expression-names.ts`).
 */
export const CONTEXTS_TOOL = 'skein:contexts';

/**
 * The tool that a node advertises while its Docker or podman answers. It is not among `ownTools`,
 * because it comes and goes: a node looks for it like any tool that a run requires.
 */
export const ENGINE_TOOL = 'container-engine';

/** The tool that a node advertises if bubblewrap works on it. It is looked for like `ENGINE_TOOL`. */
export const SANDBOX_TOOL = 'bubblewrap-sandbox';

/**
 * The tool that a node advertises if it has micromamba. It is looked for like `ENGINE_TOOL`, and has
 * no version, so that upgrading micromamba keeps cached results.
 */
export const PACKAGES_TOOL = 'micromamba-packages';

/**
 * The tool that a node advertises if its C library is musl. Programs built there do not run with
 * glibc, so it has caches of its own.
 */
export const MUSL_TOOL = 'skein:musl';

/** The tool that a node advertises if it can provide `fixed-path` (`Requirement.fixedPath`). */
export const FIXED_PATH_TOOL = 'skein:fixed-path';

/** The tool that a node advertises if it runs modules as another user (`--module-user`). */
export const ISOLATION_TOOL = 'skein:isolation';

/** The tool that a node advertises if it can unpack the npm packages of a function. */
export const NPM_PACKAGES_TOOL = 'skein:npm-packages';

/** The tool that a node advertises if it reports that a task's error is final. */
export const FINAL_ERRORS_TOOL = 'skein:final-errors';

/** The tool that a node advertises if it notices that a job's code has changed since it cached its spec. */
export const JOB_UPDATES_TOOL = 'skein:job-updates';

/** The tool whose version is that of a node's glibc. */
export const GLIBC_TOOL = 'skein:glibc';

/** The tool whose version is `process.versions.modules`, which addons without Node-API must match. */
export const NODE_ABI_TOOL = 'skein:node-abi';

/**
 * The tool whose version identifies a node. A Python executor with one worker requires that version,
 * so that all its calls reach the same process.
 */
export const NODE_TOOL = 'skein:node';

/** The tool that a node with `--on-backlog` advertises. It tells others that new nodes may come. */
export const ON_BACKLOG_TOOL = 'skein:on-backlog';

/** Returns a node's version of `NODE_TOOL`. */
export function nodeToolVersion(nodeId: string): string {
  return String(Number.parseInt(new Hasher().text(nodeId).hex().slice(0, 12), 16));
}

const NAME_TOOL_PREFIX = 'skein:name:';

/**
 * Returns the tool that a node of this name advertises, and that `requires.node` compiles to.
 * It keeps the cached results of nodes apart.
 */
export function nameTool(name: string): string {
  return `${NAME_TOOL_PREFIX}${name}`.slice(0, NAME_LENGTH_MAX);
}

export function isNameTool(tool: string): boolean {
  return tool.startsWith(NAME_TOOL_PREFIX);
}

/** Returns the value of `requires.node`. */
export function requiredNodeName({ tools }: Pick<Capabilities, 'tools'>): string | undefined {
  return Object.keys(tools).find(isNameTool)?.slice(NAME_TOOL_PREFIX.length);
}

const ABSENCE_TOOL_PREFIX = 'skein:without:';

/**
 * Returns the tool that a node has if this program is not on its PATH. Only absence is advertised,
 * so a command need not wait for the nodes that have its program, and can wake those that sleep.
 */
export function absenceTool(program: string): string {
  return `${ABSENCE_TOOL_PREFIX}${program}`;
}

/** Returns the program of an `absenceTool`, or undefined for any other tool. */
export function absentProgram(tool: string): string | undefined {
  return isAbsenceTool(tool) ? tool.slice(ABSENCE_TOOL_PREFIX.length) : undefined;
}

export function isAbsenceTool(tool: string): boolean {
  return tool.startsWith(ABSENCE_TOOL_PREFIX);
}

/** The name of a file that a client creates to learn which nodes share its directory starts so. */
export const PROBE_FILE_PREFIX = '.skein-probe-';
/** Only such files can be asked for. Nodes of level 10 leave the tool out of their answer. */
export const PROBE_FILE_PATTERN = /^skein:file:(.*[\\/]\.skein-probe-[0-9a-f]{16})$/;

/** Returns the tool that a node finds if it sees this file. A path may start with `~/`. */
export function probeFileTool(file: string): string {
  return `skein:file:${file}`;
}

/** Describes the system that a node's programs are built for. The text is part of cache keys. */
export function systemText({ os, arch, tools }: Capabilities): string {
  return `${os}/${arch}${Object.hasOwn(tools, MUSL_TOOL) ? '/musl' : ''}`;
}

/**
 * The built-in tools as nodes advertise them. They have no version, so that cached results stay
 * valid across upgrades.
 */
export const ownTools: Readonly<Record<string, string>> = {
  [SOURCE_TOOL]: '',
  [ITEM_PATHS_TOOL]: '',
  [ITEM_INDEXES_TOOL]: '',
  [LONG_LISTS_TOOL]: '',
  [EVERY_NODE_TOOL]: '',
  [LEVEL_3_TOOL]: '',
  [STEPS_TOOL]: '',
  [TABLES_TOOL]: '',
  [NEWER_TABLES_TOOL]: '',
  [GROUPS_TOOL]: '',
  [CPUS_TOOL]: '',
  [STRICT_CACHE_TOOL]: '',
  [LEFTOVERS_TOOL]: '',
  [ITEM_TREES_TOOL]: '',
  [SECRETS_TOOL]: '',
  [LIMITED_SECRETS_TOOL]: '',
  [PYTHON_TOOL]: '',
  [CONTEXTS_TOOL]: '',
  [NUMBER_TYPES_TOOL]: '',
  [NPM_PACKAGES_TOOL]: '',
  [FINAL_ERRORS_TOOL]: '',
  [JOB_UPDATES_TOOL]: '',
};

/**
 * Whether a node gives a module its temporary home directory, but lets it install into the node.
 * Private installs came with the same release as `LIMITED_SECRETS_TOOL`.
 */
export function sharesInstalls(
  module: { readonly temporaryHome?: boolean; readonly container?: unknown },
  { tools }: Pick<Capabilities, 'tools'>,
): boolean {
  if (module.temporaryHome !== true || module.container !== undefined) return false;
  return CONTEXTS_TOOL in tools && !(LIMITED_SECRETS_TOOL in tools);
}

export function providesFixedPath({ tools }: Pick<Capabilities, 'tools'>): boolean {
  return Object.hasOwn(tools, FIXED_PATH_TOOL);
}

/** Whether a tool name is built in. No real program has such a name. */
export function isOwnTool(name: string): boolean {
  if (isNameTool(name)) return true;
  return (
    [
      MUSL_TOOL,
      GLIBC_TOOL,
      NODE_ABI_TOOL,
      NODE_TOOL,
      ON_BACKLOG_TOOL,
      FIXED_PATH_TOOL,
      ISOLATION_TOOL,
    ].includes(name) || Object.hasOwn(ownTools, name)
  );
}

/** Whether a tool is a program on the PATH, unlike the built-in tools and shares. */
export function isProgramTool(name: string): boolean {
  return /^[\w.+-]+$/.test(name) && ![ENGINE_TOOL, SANDBOX_TOOL, PACKAGES_TOOL].includes(name);
}
