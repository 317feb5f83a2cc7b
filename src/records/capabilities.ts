/**
 * The capabilities of a node, which it reports in its beacons and when it opens a session. To add a
 * field, append it with `added(…)` and detect it in `src/io/capabilities`.
 */
import * as limits from './limits.ts';
import { struct, text, textMap, values, whole, type Infer } from './shape.ts';

const name = text(limits.NAME_LENGTH_MAX);
const names = values(name, limits.ENTRIES_PER_RECORD_MAX);
/**
 * A map from names to strings, used for tools and labels. Empty keys are allowed, because the first
 * release accepts them.
 */
const words = textMap(name, limits.ENTRIES_PER_RECORD_MAX, 0);

export const nodeCapabilities = struct({
  /** The operating system: `linux`, `darwin` or `win32`. */
  os: name,
  /** The CPU architecture, such as `x64` or `arm64`. */
  arch: name,
  /** Number of CPU slots (`--slots`). */
  slots: whole(0, limits.CPU_PER_MODULE_MAX),
  /** Memory in bytes. */
  memory: whole(0, limits.MEMORY_BYTES_MAX),
  gpus: names,
  /** The version of each detected tool, by name. */
  tools: words,
  /** User-defined labels (`--label k=v`). A label without a value maps to ''. */
  labels: words,
  /** Names of the functions that the embedding program registered, sorted. */
  functions: names,
});

export type Capabilities = Infer<typeof nodeCapabilities>;
