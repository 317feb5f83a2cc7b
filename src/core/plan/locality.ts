/** Data locality: computes how much of a module's input data a node would have to fetch. */
import { specOf } from '../cell/state/accessors.ts';
import { filesOf, filesOfParam } from '../cell/spec/files/files.ts';
import { listedFile } from '../cell/state/foreach.ts';
import type { ModuleRecord } from '../cell/state/state.ts';
import type { FilesRef, ResultItem } from '../cell/spec/types.ts';
import type { Cid, NodeId } from '../lib/ids.ts';
import { trimOldest } from '../lib/collections/trim-oldest.ts';
import { own } from '../lib/own.ts';
import type { FileSources } from './batches/file-sources.ts';
import { FETCHED_BYTES_MIN, FETCHED_FILES_MAX, FETCHED_NODES_MAX } from './limits.ts';
import { producersFor } from '../cell/state/lists/same-row.ts';

/**
 * The total size of a module's inputs, and how many of those bytes each node has. Nodes missing
 * from `here` have none.
 */
export interface InputLocations {
  readonly totalBytes: number;
  readonly here: ReadonlyMap<NodeId, number>;
  /**
   * Wall-clock ms at which each node finishes fetching the inputs already in transit. Those bytes
   * are included in `here`.
   */
  readonly thereAt: ReadonlyMap<NodeId, number>;
}

const nowhere: InputLocations = { totalBytes: 0, here: new Map(), thereAt: new Map() };

/** Proposed results that are not yet applied, by module. */
export type Arriving = ReadonlyMap<ModuleRecord, Pick<ResultItem, 'outcome' | 'holders'>>;

interface Input {
  readonly files: FilesRef;
  /** The nodes that have the files according to the log, or that received them with the run. */
  readonly holders: readonly NodeId[];
}

/**
 * Yields the inputs of a module. For a `foreach` item, the item's own file from the list is not
 * included, and neither are files on a share, which no node fetches.
 */
function* inputsOf(
  module: ModuleRecord,
  arriving: Arriving | undefined,
  origins: readonly NodeId[] = [],
): Generator<Input> {
  const { run } = module;
  for (const input of filesOf(specOf(module)).inputs) {
    if ('param' in input) {
      const files = filesOfParam(run.spec.params, input.param);
      if (files !== undefined && files.share === undefined) yield { files, holders: origins };
      continue;
    }
    for (const source of producersFor(module, input.module)) {
      const { outcome, holders = [] } = arriving?.get(source) ?? source;
      const files = own(outcome?.files, input.output);
      if (files !== undefined) yield { files, holders };
    }
  }
}

/**
 * Locates the inputs of a module.
 * @param fetched Copies that nodes have fetched but that the log does not record.
 * @param sources Knows the node that has the submitted files.
 * @param fileBytes The size of an item's own file, if it is known.
 */
export function inputLocations(
  module: ModuleRecord,
  arriving?: Arriving,
  fetched?: FetchedFiles,
  sources?: Pick<FileSources, 'originOf'>,
  fileBytes?: number,
): InputLocations {
  const file = module.item === -1 ? undefined : listedFile(module);
  if (filesOf(specOf(module)).inputs.length === 0 && file === undefined) return nowhere;
  const here = new Map<NodeId, number>();
  const thereAt = new Map<NodeId, number>();
  let totalBytes = 0;
  const add = (size: number, nodes: Iterable<NodeId>): void => {
    totalBytes += size;
    for (const node of nodes) here.set(node, (here.get(node) ?? 0) + size);
  };
  const origin = sources?.originOf(module.run);
  const origins = origin === undefined ? [] : [origin];
  for (const { files, holders } of inputsOf(module, arriving, origins)) {
    add(files.size, holders);
    for (const [node, at] of fetched?.nodesOf(files.cid) ?? []) {
      if (holders.includes(node)) continue;
      here.set(node, (here.get(node) ?? 0) + files.size);
      thereAt.set(node, Math.max(at, thereAt.get(node) ?? 0));
    }
  }
  if (file !== undefined && file.files.share === undefined)
    add(
      fileBytes ?? averageFileBytes(module),
      file.producer === undefined ? origins : file.holders,
    );
  return { totalBytes, here, thereAt };
}

/** Returns the size of an item's file as far as the log knows it, or 0 if there is no such file. */
export function averageFileBytes(module: ModuleRecord): number {
  const files = module.item === -1 ? undefined : listedFile(module)?.files;
  return files === undefined ? 0 : files.size / Math.max(1, files.count);
}

export function missingBytes(
  { totalBytes, here }: Pick<InputLocations, 'totalBytes' | 'here'>,
  node: NodeId,
): number {
  return totalBytes - (here.get(node) ?? 0);
}

/**
 * Estimates the time until the node has all inputs: first the transfers in progress, then the
 * missing bytes.
 */
export function moveTimeMs(
  locations: InputLocations,
  node: NodeId,
  bytesPerSecond: number,
  now: number,
): number {
  return (
    Math.max(0, (locations.thereAt.get(node) ?? 0) - now) +
    (missingBytes(locations, node) / bytesPerSecond) * 1000
  );
}

/**
 * Tracks which nodes have a copy of a large input because they fetched it for an earlier module.
 * This is only a hint and is not in the log. If a node has evicted its copy, the next module placed
 * there fetches it again.
 */
export class FetchedFiles {
  /** For each file, the nodes that fetch it and the wall-clock ms at which it arrives on each. */
  private readonly nodes = new Map<Cid, Map<NodeId, number>>();

  clear(): void {
    this.nodes.clear();
  }

  nodesOf(cid: Cid): ReadonlyMap<NodeId, number> | undefined {
    return this.nodes.get(cid);
  }

  /**
   * Records that `node` runs the module and so has its inputs.
   * @param thereAt Wall-clock ms at which the inputs arrive.
   */
  add(module: ModuleRecord, node: NodeId, thereAt: number, arriving?: Arriving): void {
    if (filesOf(specOf(module)).inputs.length === 0) return;
    for (const { files, holders } of inputsOf(module, arriving)) {
      if (files.size < FETCHED_BYTES_MIN || holders.includes(node)) continue;
      let nodes = this.nodes.get(files.cid);
      if (nodes === undefined) {
        this.nodes.set(files.cid, (nodes = new Map()));
        trimOldest(this.nodes, FETCHED_FILES_MAX);
      }
      if (nodes.size < FETCHED_NODES_MAX && !nodes.has(node)) nodes.set(node, thereAt);
    }
  }
}
