/**
 * The capabilities of a node, which it reports in its beacons and when it opens a session. To add a
 * field, append it with `added(…)` and detect it in `src/executor/capabilities`.
 */
import { gpuDevice, GPUS_MAX } from './gpus.ts';
import * as limits from './limits.ts';
import { flag, list, struct, text, textMap, values, whole, type Infer, trailing } from './shape.ts';

const name = text(limits.NAME_LENGTH_MAX);
const names = values(name, limits.ENTRIES_PER_RECORD_MAX);
/**
 * A map from names to strings, used for tools and labels. Empty keys are allowed, because the first
 * release accepts them.
 */
const words = textMap(name, limits.ENTRIES_PER_RECORD_MAX, 0);

export const HTTP_URLS_MAX = 4;
/** These limits keep the errors of probes to a fraction of a beacon. */
export const PROBE_FAILURES_MAX = 8;
export const PROBE_FAILURE_LENGTH_MAX = 400;

export const nodeCapabilities = struct({
  /** The operating system: `linux`, `darwin` or `win32`. */
  os: name,
  /** The CPU architecture, such as `x64` or `arm64`. */
  arch: name,
  /** Number of CPU slots (`--slots`). */
  slots: whole(0, limits.CPU_PER_MODULE_MAX),
  /** Memory in bytes. */
  memory: whole(0, limits.MEMORY_BYTES_MAX),
  /** The names of all graphics devices, including built-in ones. Any of them gives the label `gpu`. */
  gpus: names,
  /** The version of each detected tool, by name. */
  tools: words,
  /** User-defined labels (`--label k=v`). A label without a value maps to ''. */
  labels: words,
  /** Names of the functions that the embedding program registered, sorted. */
  functions: names,
  /** The devices that `requires.gpu` counts. Absent if there are none. */
  gpuDevices: trailing(list(gpuDevice, GPUS_MAX)),
  /** Whether the node hides its devices from modules that request none (`--gpu`). */
  hidesGpus: trailing(flag),
  /** The URLs of the node's HTTP API, so that clients can fail over to it. */
  httpUrls: trailing(values(name, HTTP_URLS_MAX)),
  /** Whether the node is not expected to return once it has gone (`--exit-when-idle`). */
  temporary: trailing(flag),
  /** Whether the node takes work only at certain times (`--hours`, `--not-on-battery`). */
  partTime: trailing(flag),
  /** The model name of the CPU. Absent if it is unknown. */
  cpuModel: trailing(name),
  /** `desktop`, `laptop`, `server` or `sbc` (single-board computer). Absent if it is unknown. */
  machineType: trailing(name),
  /**
   * Why installed tools do not work, by the tool's name, and under `gpu` why GPUs are unusable.
   * Absent if no probe failed. Beacons carry it, but the log does not.
   */
  probeFailures: trailing(textMap(text(PROBE_FAILURE_LENGTH_MAX), PROBE_FAILURES_MAX)),
  /** Whether the node often leaves the network (`--roaming`). */
  roaming: trailing(flag),
  /** Whether each execution has its own cgroup, which measures and ends all its processes. */
  hasCgroups: trailing(flag),
  /** Whether `requires` sets limits (`--enforce-limits`). */
  enforcesLimits: trailing(flag),
  /** The user who runs the modules (`--module-user`). Absent if it is the node's own user. */
  moduleUser: trailing(name),
  /** Whether even the node's own user needs a token over TCP, as it does without `--local-trust`. */
  noLocalTrust: trailing(flag),
  /** The directory of each share (`--share`), by name. A usable one is also among the `tools`. */
  shares: trailing(textMap(text(limits.SHARE_ROOT_LENGTH_MAX), limits.SHARES_MAX)),
  /** The memory limit in bytes at which Linux kills the node together with all of its modules. */
  fatalMemoryLimit: trailing(whole(0, limits.MEMORY_BYTES_MAX)),
});

export type Capabilities = Infer<typeof nodeCapabilities>;
