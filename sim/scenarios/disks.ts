/**
 * Disk faults for scenarios, applied while the node is down. A member that loses synced data is
 * reported to the checkers as lost.
 */
import { IDENTITY_FILE, listStorage } from '../../src/runtime/storage/names.ts';
import { decodePayload, readHeader } from '../../src/runtime/storage/frame.ts';
import { scanSegment } from '../../src/runtime/storage/scan.ts';
import { imageReader } from '../ports/disk.ts';
import type { SimNode } from '../sim-node.ts';
import type { Stage } from '../runner/stage.ts';

/** Cuts the node's power and flips a bit in the middle of its log, well before the last frame. */
export function flipLog(scene: Stage, node: SimNode): void {
  scene.crash(node, 'power');
  const reader = imageReader(node.disk.syncedImage());
  const { segments } = listStorage(reader);
  const frames = segments.flatMap(({ file }) =>
    scanSegment(reader.read(file), undefined).frames.map(({ offset }) => ({ file, offset })),
  );
  const frame = frames[Math.floor(frames.length / 2)]!;
  scene.cluster.line(node.name, `a bit flips in ${frame.file} at offset ${frame.offset}`);
  scene.cluster.diskLost(node);
  // The offset skips the frame header and hits the payload.
  node.disk.flipBit(frame.file, frame.offset + 40, 3);
}

/** Cuts the node's power and flips a bit in each frame with a configuration after entry `after`. */
export function flipConfigsAfter(scene: Stage, node: SimNode, after: number): void {
  scene.crash(node, 'power');
  scene.cluster.diskLost(node);
  const reader = imageReader(node.disk.syncedImage());
  for (const { file } of listStorage(reader).segments) {
    const bytes = reader.read(file);
    for (const { offset } of scanSegment(bytes, undefined).frames) {
      const { entries } = decodePayload(bytes, offset, readHeader(bytes, offset)!);
      if (entries.some(({ kind, index }) => kind === 'config' && index > after))
        node.disk.flipBit(file, offset + 40, 3);
    }
  }
}

/** Cuts the node's power and removes the second half of a segment in the middle of its log. */
export function truncateLog(scene: Stage, node: SimNode): void {
  scene.crash(node, 'power');
  const image = new Map(node.disk.syncedImage());
  const { segments } = listStorage(imageReader(image));
  const { file } = segments[Math.floor(segments.length / 2)]!;
  const bytes = image.get(file)!;
  scene.cluster.line(
    node.name,
    `${file} is truncated to ${Math.floor(bytes.length / 2)} of ${bytes.length} bytes`,
  );
  scene.cluster.diskLost(node);
  image.set(file, bytes.subarray(0, Math.floor(bytes.length / 2)));
  node.disk.platter.restore(image);
}

/** Cuts the node's power and deletes its identity file, as a cleanup job for old files might. */
export function loseIdentity(scene: Stage, node: SimNode): void {
  scene.crash(node, 'power');
  scene.cluster.line(node.name, `the file ${IDENTITY_FILE} is deleted`);
  const image = new Map(node.disk.syncedImage());
  image.delete(IDENTITY_FILE);
  node.disk.platter.restore(image);
}

/**
 * Cuts the node's power and flips a bit in each of its snapshots.
 * @returns The number of snapshots.
 */
export function flipSnapshots(scene: Stage, node: SimNode): number {
  scene.crash(node, 'power');
  const image = node.disk.syncedImage();
  const { snapshots } = listStorage(imageReader(image));
  scene.cluster.line(node.name, `a bit flips in ${snapshots.map(({ file }) => file).join(' ')}`);
  scene.cluster.diskLost(node);
  for (const { file } of snapshots)
    node.disk.flipBit(file, Math.floor(image.get(file)!.length / 2), 5);
  return snapshots.length;
}

/** Cuts the node's power and replaces its disk with an empty one. */
export function wipe(scene: Stage, node: SimNode): void {
  scene.crash(node, 'power');
  scene.cluster.replaceDisk(node);
}

/** Cuts the power of `to` and replaces its disk with a copy of the disk of `from`. */
export function copyDisk(scene: Stage, from: SimNode, to: SimNode): void {
  scene.crash(to, 'power');
  scene.cluster.replaceDisk(to, from);
}
