/** Limits for sharing container images between nodes. */

/** How often an unanswered request is repeated. The recipient then confirms that it is working. */
export const IMAGE_REQUEST_REPEAT_MS = 2000;
/** How long a connected node may leave the repeated requests unconfirmed. */
export const IMAGE_PEER_SILENCE_MS = 30_000;
/** How long a node keeps searching for a run's image while no reachable node can send it. */
export const IMAGE_SEARCH_MS = 30_000;
/** The pause between two searches for the same image. */
export const IMAGE_SEARCH_PAUSE_MS = 5000;
/** The number of other nodes that try to pull an image before the node that needs it does. */
export const IMAGE_PULLERS_MAX = 2;
/**
 * Container images that a node keeps under its own tags. @limit files The least recently used are
 * removed first, but none that was used in the last hour or that an unfinished run uses.
 */
export const IMAGE_COPIES_MAX = 20;
/** How long a received image is protected after its last use, and the interval between cleanups. */
export const IMAGE_RECENT_MS = 3_600_000;
/** The number of image names whose last state a node remembers. */
export const IMAGE_NAMES_MAX = 500;
/** The number of layers and configurations whose blobs a node remembers. */
export const IMAGE_PARTS_MAX = 2000;
