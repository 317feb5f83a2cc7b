/** Limits on the values of node options. */

/** The maximum number of values for one repeatable option. */
export const OPTION_VALUES_MAX = 256;
/** CPU slots per node. */
export const SLOTS_MAX = 65_536;
/** The longest delay that a Node.js timer supports: 2^31 - 1 ms, about 24 days. */
export const DURATION_MS_MAX = 2_147_483_647;
/**
 * The maximum length of a node address. The limit catches mistakes such as pasting a whole file as
 * the value.
 */
export const ADDRESS_LENGTH_MAX = 1024;
/** Retention period of blobs (`--blob-retention`). @limit retention */
export const RETENTION_MS_MAX = 3650 * 86_400_000;
/**
 * The minimum of `--blob-bandwidth`, in bytes per second. At a lower rate, the receiver would time
 * out waiting for a piece.
 */
export const BLOB_BANDWIDTH_MIN = 64 * 1024;
/** The maximum size of the configuration file. */
export const CONFIG_BYTES_MAX = 1024 * 1024;
