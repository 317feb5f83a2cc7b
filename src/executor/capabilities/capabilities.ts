/** Detects the capabilities of this host when the node starts. */
import { availableParallelism, loadavg } from 'node:os';
import {
  GLIBC_TOOL,
  MUSL_TOOL,
  NODE_ABI_TOOL,
  ownTools,
} from '../../core/cell/spec/builtin-tools.ts';
import type { Capabilities } from '../../core/cell/spec/types.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { usableCores } from '../../options/cgroup.ts';
import { probeGpus } from './gpus/probe.ts';
import { probeHardware } from './hardware.ts';
import { usesMusl } from './libc.ts';
import { usableMemory } from '../../io/resources.ts';
import { probeTools, standardTools } from './tools.ts';
import { GPU_PROBE, withProbeFailures } from '../../core/plan/explain/probe-failures.ts';
import { glibcVersion } from '../../process/glibc-version.ts';

export interface CapabilityOptions {
  /** Whether to skip the standard tools. The node still finds a tool when a run requires it. */
  readonly skipsStandardTools?: boolean;
  /**
   * The number of CPU slots.
   * @default the cores available to this process
   */
  readonly slots?: number;
  /**
   * The memory for modules, in bytes.
   * @default the memory available to this process
   */
  readonly memory?: number;
  readonly labels: Readonly<Record<string, string>>;
  /**
   * Additional tools to look for.
   * @default none
   */
  readonly tools?: readonly string[];
  /**
   * The values of `--gpu`.
   * @default none
   */
  readonly gpus?: readonly string[] | undefined;
  /** The module user, whose tools count. */
  readonly user?: ModuleUser | undefined;
}

/**
 * Detects the capabilities; anything undetectable is omitted. It takes as long as
 * the slowest tool, at most a few seconds. Results are cached per process.
 * @throws SkeinError OPTION_INVALID if `gpus` declares a device that the node cannot use
 */
export async function probeCapabilities(options: CapabilityOptions): Promise<Capabilities> {
  const failures: [string, string][] = [];
  // The module user cannot reach Docker's daemon. The node's own access is probed as the engine.
  const standard = standardTools.filter((name) => name !== 'docker' || options.user === undefined);
  const [tools, gpus] = await Promise.all([
    probeTools(
      [...(options.skipsStandardTools === true ? [] : standard), ...(options.tools ?? [])],
      (name, error) => failures.push([name, error]),
      options.user,
    ),
    probeGpus(options.gpus, (error) => failures.unshift([GPU_PROBE, error])),
  ]);
  const glibc = glibcVersion();
  const capabilities: Capabilities = {
    os: process.platform,
    arch: process.arch,
    slots: options.slots ?? usableCores(),
    memory: options.memory ?? usableMemory(),
    ...gpus,
    tools: {
      ...tools,
      ...ownTools,
      [NODE_ABI_TOOL]: process.versions.modules,
      ...(glibc !== undefined && { [GLIBC_TOOL]: glibc }),
      ...(process.platform === 'linux' && usesMusl() && { [MUSL_TOOL]: '' }),
    },
    labels: { ...options.labels },
    functions: [],
    ...probeHardware(),
  };
  return withProbeFailures(capabilities, failures);
}

/**
 * Returns the one-minute load average per core, where 1 means fully busy. It is always 0 on
 * Windows.
 */
export function loadAverage(): number {
  return Math.round(((loadavg()[0] ?? 0) / availableParallelism()) * 100) / 100;
}
