import type { WantedTool } from '../core/lib/wanted-tool.ts';

/**
 * The port that detects programs on this host. They may be installed, upgraded or removed while the
 * node runs.
 */
export interface ToolFinder {
  /**
   * Looks for the given programs. Never calls back synchronously.
   * @param done Receives the version of each program that was found, or '' if its version is
   * unknown, and the error of each one that is installed but does not work.
   */
  find(
    tools: readonly WantedTool[],
    done: (found: ReadonlyMap<string, string>, failures?: ReadonlyMap<string, string>) => void,
  ): void;
}
