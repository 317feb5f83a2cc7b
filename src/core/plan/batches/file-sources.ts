/** What the leader knows about files and links beyond the log. All of it is only a hint. */
import type { RunRecord } from '../../cell/state/state.ts';
import type { Cid, NodeId } from '../../lib/ids.ts';

/** The measured rates of a node's own link, in bytes per second. 0 means not measured. */
export interface LinkRates {
  readonly send: number;
  readonly receive: number;
}

export interface FileSources {
  /** Returns the node that received the files that were submitted with a run. */
  originOf(run: RunRecord): NodeId | undefined;
  /** Returns the rates of a node that is online, even if it takes no work. */
  ratesOf(node: NodeId): LinkRates | undefined;
  /**
   * Reads the size of each file in a list.
   * @param done It gets no sizes if the list cannot be read.
   */
  readSizes(list: Cid, holders: readonly NodeId[], done: (sizes?: Float64Array) => void): void;
}

export const noFileSources: FileSources = {
  originOf: () => undefined,
  ratesOf: () => undefined,
  readSizes: (_list, _holders, done) => done(),
};
