/**
 * Keeps the encoded sections of the backlog. Jobs fall due in any order, so most pages may have
 * changed by the next snapshot. They are therefore only copied while the log is held.
 */
import type { Backlog } from '../../core/cell/state/backlog/backlog.ts';
import { backlogSections } from '../../core/cell/backlog/sections.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { encodeSnapshotValueInSlices } from '../../protocol/snapshot-value-codec.ts';

export type Encoding<Section> = (slice: Slice) => Generator<undefined, Section[]>;

export class BacklogImage {
  readonly #encoded = new WeakMap<object, Uint8Array>();

  /** Returns work that encodes the backlog as it is now. Entries may be applied before and during it. */
  freeze(backlog: Backlog): Encoding<Uint8Array> {
    const encoded = this.#encoded;
    const frozen = backlogSections(backlog).map(
      ({ version, freeze }) => encoded.get(version) ?? { version, encode: freeze() },
    );
    return function* (slice) {
      const sections: Uint8Array[] = [];
      for (const section of frozen) {
        if (section instanceof Uint8Array) sections.push(section);
        else {
          const bytes = yield* encodeSnapshotValueInSlices(section.encode(), slice);
          encoded.set(section.version, bytes);
          sections.push(bytes);
        }
      }
      return sections;
    };
  }
}
