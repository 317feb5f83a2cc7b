/** The hook through which preparation steps report their progress. */
import type { Fence } from '../../core/lib/ids.ts';

/**
 * Shows what the node is doing for an execution that has not started.
 * @param describe Is called for each report, and returns undefined if there is nothing to show.
 * @returns The function to call when that work has ended.
 */
export type ShowPreparation = (fence: Fence, describe: () => string | undefined) => () => void;
