/** What this version says of all samples, in base64: `released/COMMIT.json` keeps it of each released one. */
import { LEVEL, LEVEL_MIN } from '../../src/core/cell/spec/level.ts';
import { encodeHello } from '../../src/io/libp2p/channels/hello.ts';
import { WIRE_VERSION } from '../../src/io/libp2p/limits.ts';
import { encodeBlob } from '../../src/protocol/blobs/blob-codec.ts';
import { encodeBeacon, encodeBulk } from '../../src/protocol/bulk-codec.ts';
import { encodeCommand } from '../../src/protocol/command-codec.ts';
import { encodeRaft } from '../../src/protocol/raft-codec.ts';
import { encodeSpec } from '../../src/protocol/spec-codec.ts';
import { encodeWork } from '../../src/protocol/work-codec.ts';
import * as samples from './samples.ts';

const hello = {
  wireVersion: WIRE_VERSION,
  nodeId: samples.node,
  bootId: 'b',
  clusterName: 'skein',
  version: '1',
  level: LEVEL,
  levelMin: LEVEL_MIN,
  pathCost: 0,
};

export function allSaid(): Record<string, string[]> {
  const texts = <T>(list: readonly T[], bytes: (one: T) => Uint8Array): string[] =>
    list.map((one) => Buffer.from(bytes(one)).toString('base64'));
  return {
    command: texts(samples.commands, encodeCommand),
    work: texts(samples.workMessages, (message) => encodeWork(message, LEVEL)),
    raft: texts(samples.raftMessages, (message) =>
      encodeRaft({ cell: samples.cell, from: samples.member, to: samples.member, message }),
    ),
    bulk: texts(samples.bulkMessages, encodeBulk),
    blob: texts(samples.blobMessages, encodeBlob),
    beacon: texts(samples.beacons, encodeBeacon),
    spec: texts([samples.spec], encodeSpec),
    hello: texts([hello], encodeHello),
  };
}
