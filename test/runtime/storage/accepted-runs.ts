/** Builds disk images of a single node that accepted runs, of which no other copy exists. */
import assert from 'node:assert/strict';
import { CellHost } from '../../../src/runtime/cell-host.ts';
import { memberId, nodeId } from '../../../src/core/lib/ids.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import type { Command, ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { encodeCommand } from '../../../src/protocol/command-codec.ts';
import type { NodeContext } from '../../../src/runtime/context.ts';
import type { StorageTuning } from '../../../src/runtime/init.ts';
import { LogStore } from '../../../src/runtime/storage/log-store.ts';
import { listStorage } from '../../../src/runtime/storage/names.ts';
import { recoverLog, type Recovered } from '../../../src/runtime/storage/recover.ts';
import { scanSegment } from '../../../src/runtime/storage/scan.ts';
import { imageReader, SimDisk } from '../../../sim/ports/disk.ts';
import { capabilities, module, spec } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';
import { noInventory } from '../no-inventory.ts';
import { noPacks, noStateBlobs } from '../no-packs.ts';

export type Image = ReadonlyMap<string, Uint8Array>;

export function hostOf(context: NodeContext): CellHost {
  return new CellHost(context, {
    applied: () => undefined,
    replaced: () => undefined,
    role: () => undefined,
    configured: () => undefined,
    founded: () => undefined,
    tookOver: () => undefined,
    contradicted: () => undefined,
    elected: () => undefined,
    knownNode: () => undefined,
    checkSuspended: () => undefined,
    hasJustWoken: () => false,
    requests: { ask: () => () => undefined, isFull: () => false, recentKeepers: () => [] },
    packs: noPacks,
    stateBlobs: noStateBlobs,
    readSizes: (_list, _holders, done) => done(),
    inventory: noInventory,
    worksFor: () => true,
  });
}

/** A node that uses a disk image. */
export class DiskNode {
  readonly fake: FakeContext;
  readonly disk: SimDisk;
  readonly host: CellHost;

  constructor(image: Image = new Map(), storage: StorageTuning = {}, self = 'self') {
    let disk: SimDisk | undefined;
    const random = { float: () => 0.5, bytes: (length: number) => new Uint8Array(length) };
    this.fake = new FakeContext({
      self,
      storage,
      disk: (clock) => (disk = new SimDisk({ clock, random })),
    });
    this.disk = disk!;
    this.disk.platter.restore(image);
    this.host = hostOf(this.fake.context);
  }

  start(): this {
    this.host.recover();
    this.host.start();
    this.fake.pass(5000);
    return this;
  }

  get image(): Image {
    return new Map(this.disk.syncedImage());
  }

  get runs(): number {
    return this.host.replica?.state.runs.size ?? 0;
  }
}

/**
 * @param snapshotEntries The number of entries after which a snapshot is taken. By default there is
 * none.
 */
export function acceptedRuns(
  count: number,
  snapshotEntries = Infinity,
  self = 'self',
  more: Partial<ModuleSpec> = {},
): Image {
  const node = new DiskNode(
    new Map(),
    {
      snapshotEntries,
      snapshotLogBytesMax: 0,
      segmentBytes: snapshotEntries < Infinity ? 400 : 2 ** 24,
    },
    self,
  ).start();
  const { host, fake } = node;
  host.found();
  fake.pass(5000);
  for (let i = 1; i <= count; i += 1) {
    host.replica!.propose({
      type: 'submit',
      now: 1_700_000_000_000 + i,
      requestKey: `key-${i}`,
      spec: spec([module('work', [], more)], `run-${i}`),
    });
    fake.pass(20);
  }
  fake.pass(1000);
  assert.equal(node.runs, count);
  return node.image;
}

export function filesOf(image: Image): {
  readonly segments: readonly string[];
  readonly snapshots: readonly string[];
} {
  const { segments, snapshots } = listStorage(imageReader(image));
  return {
    segments: segments.map(({ file }) => file),
    snapshots: snapshots.map(({ file }) => file),
  };
}

/** Returns the offsets of the frames in a segment. */
export function framesOf(image: Image, file: string): readonly number[] {
  return scanSegment(image.get(file)!, undefined).frames.map(({ offset }) => offset);
}

export function flipped(image: Image, file: string, offset: number): Image {
  const bytes = image.get(file)!.slice();
  bytes[offset]! ^= 4;
  return new Map(image).set(file, bytes);
}

export function without(image: Image, ...files: readonly string[]): Image {
  return new Map([...image].filter(([name]) => !files.includes(name)));
}

/** Returns the same log after `other` joined as a voter or standby. */
export function joinedBy(image: Image, other: string, as: 'voters' | 'standbys'): Image {
  return appended(image, (recovered) => {
    const config = { ...recovered.entries[0]!.config! };
    config[as] = [...config[as], memberId(nodeId(other), '1')];
    return { kind: 'config', config, data: new Uint8Array(0) };
  });
}

/** Returns the same log after `other`, which could store a log, opened a session. */
export function visitedBy(image: Image, other: string): Image {
  return withCommand(image, {
    type: 'sessionOpen',
    now: 1_700_000_000_500,
    node: nodeId(other),
    member: memberId(nodeId(other), '1'),
    bootId: 'boot',
    name: other,
    capabilities: capabilities(),
    running: [],
  });
}

export function withCommand(image: Image, command: Command): Image {
  return appended(image, () => ({ kind: 'command', data: encodeCommand(command) }));
}

function appended(
  image: Image,
  entryAfter: (recovered: Recovered) => Omit<Entry, 'index' | 'term'>,
): Image {
  const { disk, fake } = new DiskNode(image);
  const recovered = recoverLog(disk);
  const log = new LogStore({ disk, clock: fake.process, recovered, fatal: assert.fail });
  const { index, term } = recovered.entries.at(-1)!;
  const entry: Entry = { index: index + 1, term, ...entryAfter(recovered) };
  log.persist({ entries: [entry] }, () => undefined);
  fake.pass(1000);
  return new Map(disk.syncedImage());
}
