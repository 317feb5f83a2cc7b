/**
 * Damages the disk of a stopped node: flipped bits, a wiped disk, a restored backup, or a clone of
 * another node's disk. A node that loses synced data loses its membership, so a node is damaged
 * only if a quorum remains to repair it.
 */
import type { CellId } from '../../src/core/lib/ids.ts';
import { recoverLog, type Recovered } from '../../src/runtime/storage/recover.ts';
import { scanSegment } from '../../src/runtime/storage/scan.ts';
import { readIdentity } from '../../src/runtime/storage/identity.ts';
import { IDENTITY_FILE, listStorage } from '../../src/runtime/storage/names.ts';
import { isSkeinError } from '../../src/errors.ts';
import { canLose } from '../runner/core-heal.ts';
import { imageReader } from '../ports/disk.ts';
import { RETRY_MS_MAX } from './faults.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';
import type { SimNode } from '../sim-node.ts';

type Image = ReadonlyMap<string, Uint8Array>;

/**
 * Mean age of a backup when it is restored, and its maximum age as a fraction of the remaining
 * fault phase.
 */
const BACKUP_AGE_MEAN_MS = 10_000;
const BACKUP_AGE_SHARE = 0.8;

interface Backup {
  readonly node: SimNode;
  readonly image: Image;
  /** Virtual time in ms at which the backup is restored. */
  readonly restoreAt: number;
}

export class DiskDamage {
  readonly #bench: FaultContext;
  #backup: Backup | undefined;

  constructor(bench: FaultContext) {
    this.#bench = bench;
  }

  kinds(): FaultKind[] {
    const { mix } = this.#bench;
    return [
      { name: 'bitFlips', everyMs: mix.flipEveryMs, inject: () => this.#flip() },
      { name: 'wipes', everyMs: mix.wipeEveryMs, inject: () => this.#wipe() },
      { name: 'rollbacks', everyMs: mix.rollbackEveryMs, inject: () => this.#rollback() },
      { name: 'clones', everyMs: mix.cloneEveryMs, inject: () => this.#clone() },
    ];
  }

  /**
   * Flips a bit anywhere except in the last frame, where a flip is indistinguishable from a torn
   * write. See src/runtime/storage/DESIGN.md.
   */
  #flip(): Injection {
    const { cluster, random } = this.#bench;
    const node = this.#victim();
    if (node === undefined) return 'nothing';
    cluster.crashNode(node, 'power');
    // Let the checkers read the disk after the power loss and before the flip.
    node.synced('' as CellId);
    const before = node.disk.syncedImage();
    // Skip damaged disks: flipping the same bit again would repair the disk and bring lost data
    // back.
    const places = isWhole(before) ? flippable(before) : [];
    if (places.length === 0) return this.#later(node, 'nothing');
    const { file, bytes } = random.pick(places);
    const [offset, bit] = [random.int(0, bytes - 1), random.int(0, 7)];
    node.disk.flipBit(file, offset, bit);
    const what = judge(before, node.disk.syncedImage());
    cluster.line(node.name, `bit ${bit} of byte ${offset} of ${file} flips: ${what}`);
    this.#bench.count(`flip-${file.split('-')[0] ?? file}-${what}`);
    if (what === 'hidden')
      cluster.report(
        'S5',
        `${node.name}: a flipped bit in ${file} at offset ${offset} changed the recovered data without being detected`,
      );
    if (what === 'noticed') cluster.diskLost(node);
    return this.#later(node, true);
  }

  #wipe(): Injection {
    const { cluster } = this.#bench;
    const node = this.#victim();
    if (node === undefined) return 'nothing';
    cluster.crashNode(node, 'power');
    cluster.replaceDisk(node);
    return this.#later(node, true);
  }

  /**
   * Rolls a disk back in two calls: the first takes a backup, and a later one restores it. Only the
   * restore counts as the fault. Safety is not guaranteed after a rollback (see
   * src/runtime/storage/DESIGN.md), so later violations are counted but do not fail the seed.
   */
  #rollback(): Injection {
    const { cluster, random } = this.#bench;
    const { now } = cluster.kernel;
    if (this.#backup === undefined) {
      const up = cluster.up();
      if (up.length === 0) return 'nothing';
      const node = random.pick(up);
      const ageMs = Math.min(
        random.exponential(BACKUP_AGE_MEAN_MS),
        BACKUP_AGE_SHARE * this.#bench.remainingMs(),
      );
      this.#backup = { node, image: new Map(node.disk.syncedImage()), restoreAt: now + ageMs };
      return this.#waiting();
    }
    const { node, image, restoreAt } = this.#backup;
    if (now < restoreAt) return this.#waiting();
    this.#backup = undefined;
    cluster.crashNode(node, 'power');
    cluster.line(node.name, 'its disk is rolled back');
    cluster.diskLost(node, true);
    cluster.excuse ??= `the disk of ${node.name} was rolled back`;
    node.disk.platter.restore(image);
    return this.#later(node, true);
  }

  /**
   * Returns the injection result while a backup awaits its restore: `false` normally, or `nothing`
   * if the restore is due too close to the end of the fault phase.
   */
  #waiting(): Injection {
    const { cluster } = this.#bench;
    const endsAt = cluster.kernel.now + this.#bench.remainingMs();
    return (this.#backup?.restoreAt ?? endsAt) + RETRY_MS_MAX < endsAt ? false : 'nothing';
  }

  /**
   * Copies one node's log to another node, which has its own key and is therefore a different
   * member.
   */
  #clone(): Injection {
    const { cluster, random } = this.#bench;
    const node = this.#victim();
    // A copy of a copy could be this node's own former disk, which would be a rollback instead.
    const others = cluster.nodes.filter(
      (other) => other !== node && other.synced('' as CellId).member !== '',
    );
    if (node === undefined || others.length === 0) return 'nothing';
    const source = random.pick(others);
    cluster.crashNode(node, 'power');
    cluster.replaceDisk(node, source);
    return this.#later(node, true);
  }

  #victim(): SimNode | undefined {
    const { cluster, random } = this.#bench;
    const candidates = cluster.up().filter((node) => canLose(cluster, node));
    return candidates.length === 0 ? undefined : random.pick(candidates);
  }

  #later(node: SimNode, happened: Injection): Injection {
    const { cluster, mix, random } = this.#bench;
    this.#bench.after(random.exponential(mix.downMeanMs), () => {
      if (node.state === 'down') cluster.bootNode(node);
    });
    return happened;
  }
}

function flippable(image: Image): { readonly file: string; readonly bytes: number }[] {
  const reader = imageReader(image);
  const { segments, snapshots } = listStorage(reader);
  const last = segments.at(-1)?.file;
  const size = (file: string): number =>
    file === last
      ? (scanSegment(reader.read(file), undefined).frames.at(-1)?.offset ?? 0)
      : reader.read(file).length;
  const files = [...segments, ...snapshots]
    .map(({ file }) => file)
    .concat(image.has(IDENTITY_FILE) ? [IDENTITY_FILE] : []);
  return files.map((file) => ({ file, bytes: size(file) })).filter(({ bytes }) => bytes > 0);
}

/**
 * Classifies a bit flip. It is `harmless` if recovery reads the same data, for example because a
 * spare copy was hit.
 */
function judge(before: Image, after: Image): 'noticed' | 'harmless' | 'hidden' {
  const [whole, flipped] = [read(before), read(after)];
  if (flipped === undefined || flipped.damage !== undefined) return 'noticed';
  return whole !== undefined && essence(whole) === essence(flipped) ? 'harmless' : 'hidden';
}

function isWhole(image: Image): boolean {
  const found = read(image);
  return found !== undefined && found.damage === undefined;
}

function read(image: Image): (Recovered & { readonly identity: string }) | undefined {
  try {
    const identity = image.get(IDENTITY_FILE);
    return {
      ...recoverLog(imageReader(image)),
      identity: identity === undefined ? '' : JSON.stringify(readIdentity(imageReader(image))),
    };
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return undefined;
  }
}

/**
 * Summarises the data that a member must keep: identity, term, vote and the end of its log. An
 * older snapshot with a longer log is equivalent.
 */
function essence({
  identity,
  hard,
  snapshot,
  entries,
}: Recovered & { readonly identity: string }): string {
  const last = entries.at(-1);
  return JSON.stringify([
    identity,
    hard,
    last?.index ?? snapshot?.meta.index ?? 0,
    last?.term ?? snapshot?.meta.term ?? 0,
  ]);
}
