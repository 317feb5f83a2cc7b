/**
 * Puts back an earlier copy of a node's disk, as after restoring an SD card image or a snapshot. The
 * node keeps its member ID, and has forgotten everything since the copy.
 */
import { apply, skip } from '../../src/core/cell/cell.ts';
import type { CellState } from '../../src/core/cell/state/state.ts';
import { EMPTY_CONFIG, soleVoterOf } from '../../src/core/raft/config.ts';
import type { CellId, Cid, LogIndex } from '../../src/core/lib/ids.ts';
import { COMMIT_MARK_FILES } from '../../src/runtime/member/commit-mark.ts';
import { newestConfig } from '../../src/runtime/storage/inspect.ts';
import { readSmall } from '../../src/runtime/storage/small-file.ts';
import { commandOfEntry } from '../../src/protocol/logged-command.ts';
import { restoreImage } from '../../src/runtime/member/snapshot-image.ts';
import { previousFiles, readPrevious } from '../../src/runtime/storage/previous-log.ts';
import { recoverLog, type Recovered } from '../../src/runtime/storage/recover.ts';
import type { StoredLog } from '../checkers/merge/restores.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import { imageReader } from '../ports/disk.ts';
import type { SimNode } from '../sim-node.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';

export interface RestoreMix {
  /** The mean interval between two restores; 0 disables the fault. */
  readonly restoreEveryMs: number;
}

export interface DiskImage {
  readonly node: SimNode;
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly blobs: ReadonlySet<Cid>;
  /** Whether the node led its cell, and whether it had been its only member so far. */
  readonly role: 'founder' | 'leader' | 'other';
}

/** The mean interval between two images in a random seed. */
const IMAGE_EVERY_MS = 3000;
/** The restored node is back before its standby takes over, or after that. */
const DOWN_MS_MAX = [500, 5000, 25_000];
/** The share of restores that follow a power cut of all nodes. */
const BLACKOUT_RATE = 0.3;

export function takeImage(node: SimNode): DiskImage {
  const { leads = false, config } = node.replica ?? {};
  const isAlone = config?.voters.length === 1 && config.standbys.length === 0;
  return {
    node,
    files: new Map(node.disk.syncedImage()),
    blobs: new Set(node.blobs.whole.keys()),
    role: leads ? (isAlone ? 'founder' : 'leader') : 'other',
  };
}

/** Switches the node off and puts the image back. The caller starts the node. */
export function putBack(cluster: Cluster, { node, files, blobs }: DiskImage): void {
  cluster.crashNode(node, 'power');
  cluster.line(node.name, 'gets an older image of its disk');
  const hadLastCopy = hasLastCopy(cluster, node);
  const replaced = logsOnDisk(node);
  cluster.diskLost(node, true);
  node.disk.platter.restore(files);
  cluster.checkers.logRetention.diskReplaced(node, undefined);
  for (const cid of node.blobs.whole.keys()) if (!blobs.has(cid)) node.blobs.lose(cid);
  const logs = cluster.nodes.flatMap(logsOnDisk);
  cluster.checkers.restores.restored(logs, hadLastCopy, replaced);
  cluster.checkers.jobs.restored(logs, replaced);
  cluster.restoredEffects.restored(node);
  if (hadLastCopy) cluster.checkers.forked();
}

/** Whether the node's disk may have committed entries that no other disk has. */
function hasLastCopy(cluster: Cluster, node: SimNode): boolean {
  if (readPrevious(imageReader(node.disk.syncedImage())) !== undefined) return true;
  const { cell } = node.synced('' as CellId);
  if (cell === '') return false;
  const last = cluster.checkers.logs.history(cell).committed.at(-1)?.entry;
  return !cluster.nodes.some((other) => {
    const log = other.synced(cell);
    return other !== node && log.cell === cell && last && log.holds(last.index, last.term);
  });
}

/** Returns the node's log, and its previous log if it has one. */
function logsOnDisk(node: SimNode): StoredLog[] {
  const disk = imageReader(node.disk.syncedImage());
  const log = recoverLog(disk);
  const whole = replay(log, Infinity);
  const isSoleVoter = soleVoterOf(newestConfig(log) ?? EMPTY_CONFIG) === node.id;
  const marks = COMMIT_MARK_FILES.map(
    (file) => readSmall(disk, file) as [CellId, LogIndex] | undefined,
  );
  const mark = Math.max(...marks.map((one) => (one?.[0] === whole.cellId ? one[1] : 0)));
  const current = { whole, marked: isSoleVoter ? whole : replay(log, mark) };
  if (readPrevious(disk) === undefined) return [current];
  const previous = replay(recoverLog(previousFiles(disk)), Infinity);
  return [
    { ...current, joiningNode: node.id },
    { whole: previous, marked: previous },
  ];
}

function replay({ snapshot, entries }: Recovered, upTo: LogIndex): CellState {
  const state = restoreImage(snapshot?.sections);
  for (const entry of entries) {
    if (entry.index <= state.appliedIndex || entry.index > upTo) continue;
    if (entry.kind === 'noop' || entry.kind === 'config') skip(state, entry.index);
    else apply(state, entry.index, commandOfEntry(entry));
  }
  return state;
}

/** Collects images from the start of a random seed, and restores them in its fault phase. */
export class Restores {
  readonly #cluster: Cluster;
  readonly #random: Prng;
  readonly #mix: RestoreMix;
  readonly #images: DiskImage[] = [];

  constructor(cluster: Cluster, mix: RestoreMix) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork('restores');
    this.#mix = mix;
    cluster.checkers.watch({
      applied: ({ node, entry }) => {
        const founder = cluster.nodes.find(({ id }) => id === node.id)!;
        if (entry.kind === 'noop' && this.#images.length === 0)
          this.#images.push(takeImage(founder));
      },
    });
  }

  kinds(bench: FaultContext): FaultKind[] {
    return [
      { name: 'images', everyMs: IMAGE_EVERY_MS, inject: () => this.#take() },
      { name: 'restores', everyMs: this.#mix.restoreEveryMs, inject: () => this.#restore(bench) },
    ];
  }

  #take(): Injection {
    this.#images.push(takeImage(this.#random.pick(this.#cluster.nodes)));
    return true;
  }

  #restore(bench: FaultContext): Injection {
    const [cluster, random] = [this.#cluster, this.#random];
    const role = random.pick(['founder', 'leader', 'leader', 'other'] as const);
    const ofRole = this.#images.filter((one) => one.role === role);
    const image = random.pick(ofRole.length > 0 ? ofRole : this.#images);
    const stopped = random.chance(BLACKOUT_RATE) ? cluster.nodes : [image.node];
    for (const node of stopped) cluster.crashNode(node, 'power');
    putBack(cluster, image);
    bench.count(`restored-${image.role}`);
    for (const node of stopped)
      bench.after(random.between(0, random.pick(DOWN_MS_MAX)), () => {
        if (node.state === 'down') cluster.bootNode(node);
      });
    return true;
  }
}
