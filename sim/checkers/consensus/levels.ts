/**
 * Checks clusters with mixed versions. A message counts as readable at a level if that level
 * would encode it to the same bytes.
 *
 * @invariant S36 No node receives data that its version cannot read. A cell's level never
 *   decreases.
 */
import type { CellId, NodeId } from '../../../src/core/lib/ids.ts';
import { nodeOfMember } from '../../../src/core/lib/ids.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { Channel } from '../../../src/ports/transport.ts';
import { decodeBlob, encodeBlob } from '../../../src/protocol/blobs/blob-codec.ts';
import { decodeBulk, encodeBulk } from '../../../src/protocol/bulk-codec.ts';
import { decodeCommand } from '../../../src/protocol/command-codec.ts';
import { decodeSnapshotValue } from '../../../src/protocol/snapshot-value-codec.ts';
import { decodeRaft, encodeRaft } from '../../../src/protocol/raft-codec.ts';
import { decodeSpec } from '../../../src/protocol/spec-codec.ts';
import { decodeWork, encodeWork } from '../../../src/protocol/work-codec.ts';
import { specAtLevel } from '../../../src/records/run.ts';
import type { Applied, Checker, NodeView, Report } from '../checker.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';

/** The position of the cell's level in the header of a snapshot. */
const LEVEL_POSITION = 20;

export class LevelChecker implements Checker {
  readonly #report: Report;
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  readonly #levels = new Map<CellId, number>();

  constructor(report: Report, nodeOf: (id: NodeId) => NodeView | undefined) {
    this.#report = report;
    this.#nodeOf = nodeOf;
  }

  sent(from: NodeView, to: NodeView, channel: Channel, bytes: Uint8Array): void {
    if (to.level === LEVEL) return;
    const why = unreadable(channel, bytes, to.level);
    if (why !== undefined)
      this.#report(
        'S36',
        `${from.name} sent ${why} to ${to.name}, whose older version cannot read it`,
      );
  }

  applied({ node, cell, command, reply, first }: Applied): void {
    if (!first || command?.type !== 'level' || reply?.type !== 'ok') return;
    const { level } = command;
    if (level < (this.#levels.get(cell) ?? 0))
      this.#report('S36', `the feature level of cell ${cell.slice(0, 8)} was lowered to ${level}`);
    this.#levels.set(cell, level);
    const { voters, outgoing, standbys } = node.replica!.raft.config;
    for (const member of [...voters, ...outgoing, ...standbys]) {
      const older = this.#nodeOf(nodeOfMember(member));
      if (older !== undefined && older.level < level)
        this.#report(
          'S36',
          `the cell's feature level was raised although member ${older.name} supports only level ${older.level}`,
        );
    }
  }
}

/**
 * Describes the part of the message that `level` would reject, or returns undefined if it is
 * readable.
 */
function unreadable(channel: Channel, bytes: Uint8Array, level: number): string | undefined {
  switch (channel) {
    case 'work': {
      const message = decodeWork(bytes);
      if (!equal(encodeWork(message, level), bytes)) return `a ${message.type} message`;
      const isWhole = message.type === 'runSpec' && message.bytes.length === message.total;
      return isWhole ? unknownWords(decodeSpec(message.bytes), level) : undefined;
    }
    case 'blob': {
      const message = decodeBlob(bytes);
      return equal(encodeBlob(message), bytes) ? undefined : `a ${message.type} message`;
    }
    case 'raft': {
      const envelope = decodeRaft(bytes);
      if (!equal(encodeRaft(envelope), bytes)) return 'a Raft message';
      if (envelope.message.type !== 'append') return undefined;
      for (const { kind, data } of envelope.message.entries) {
        if (kind !== 'command') continue;
        const command = decodeCommand(data);
        if (command.type === 'level' && command.level > level) return 'the log entry level';
        const words = command.type === 'submit' ? unknownWords(command.spec, level) : undefined;
        if (words !== undefined) return words;
      }
      return undefined;
    }
    case 'bulk': {
      const message = decodeBulk(bytes);
      if (!equal(encodeBulk(message), bytes)) return `a ${message.type} message`;
      if (message.type !== 'snapshot' || message.offset > 0) return undefined;
      const header = message.bytes.subarray(0, message.sections[0]);
      // Skip a snapshot header that continues in the next message, because it cannot be decoded
      // here. Such a header has the same level as a short one.
      if (header.length < message.sections[0]!) return undefined;
      const own = (decodeSnapshotValue(header) as readonly number[])[LEVEL_POSITION]!;
      return own <= level ? undefined : `a snapshot of level ${own}`;
    }
  }
}

function unknownWords(spec: RunSpec, level: number): string | undefined {
  return specAtLevel(spec, level) === spec
    ? undefined
    : `the spec of ${spec.name} with newer pipeline keys`;
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}
