/** Reads the parts of one segment that a search needs, and checks each against its checksum. */
import type { HistorySegment } from '../core/segments.ts';
import type { StoredSummary } from '../../../runtime/api/history.ts';
import type { StateBlobAccess } from '../../../runtime/blobs/state-blobs.ts';
import type { Flow } from '../../../runtime/flow.ts';
import { crc32c } from '../../../runtime/storage/crc.ts';
import type { Test } from './columns.ts';
import {
  HEADER_BYTES_MAX,
  linesOf,
  parseHeader,
  textOf,
  type Extent,
  type Header,
  type IndexEntry,
  type SectionName,
} from './format.ts';

/** Once a read has failed, `error` is set, and the segment appears to be empty. */
export class SegmentReader {
  readonly segment: HistorySegment;
  error: Error | undefined;
  readonly #store: StateBlobAccess;
  #header: Header | undefined;
  #index: string | undefined;

  constructor(store: StateBlobAccess, segment: HistorySegment) {
    this.#store = store;
    this.segment = segment;
  }

  /** Returns the section `index`, which is kept until `release`. */
  *index(): Flow<string> {
    return (this.#index ??= yield* this.#section('index'));
  }

  release(): void {
    this.#index = undefined;
  }

  /** Returns the positions of the runs that meet all conditions, in ascending order. */
  *matching(conditions: readonly (readonly Test[])[]): Flow<number[]> {
    const candidates: { readonly test: Test; readonly text: string }[][] = [];
    for (const tests of conditions) {
      const columns = [];
      for (const test of tests) {
        const text = yield* this.#section(test.column);
        if (text !== '' && text.includes(test.contains)) columns.push({ test, text });
      }
      if (columns.length === 0) return [];
      candidates.push(columns);
    }
    let positions = this.#positions();
    for (const columns of candidates) {
      const split = columns.map(({ test, text }) => ({ test, values: linesOf(text) }));
      positions = positions.filter((at) =>
        split.some(({ test, values }) => test.fits(values[at]!)),
      );
      if (positions.length === 0) break;
    }
    return positions;
  }

  *summary(entry: IndexEntry): Flow<StoredSummary | undefined> {
    const text = yield* this.#text(({ summaries }) => ({
      ...entry,
      offset: summaries.offset + entry.offset,
    }));
    return text === '' ? undefined : (JSON.parse(text) as StoredSummary);
  }

  #positions(): number[] {
    const positions: number[] = [];
    for (let at = 0; at < this.segment.runs; at++) positions.push(at);
    return positions;
  }

  #section(name: SectionName): Flow<string> {
    return this.#text((header) => header[name]);
  }

  *#text(extentIn: (header: Header) => Extent): Flow<string> {
    if (this.error !== undefined) return '';
    let bytes = yield* this.#bytes(extentIn);
    // A damaged header gives a wrong extent. The failed read has replaced the blob, if it could.
    if (bytes instanceof Error && this.#header !== undefined) {
      this.#header = undefined;
      bytes = yield* this.#bytes(extentIn);
    }
    if (!(bytes instanceof Error)) return textOf(bytes);
    this.error = bytes;
    return '';
  }

  *#bytes(extentIn: (header: Header) => Extent): Flow<Uint8Array | Error> {
    const { cid, size } = this.segment;
    if (this.#header === undefined) {
      const isHeader = (bytes: Uint8Array): boolean => parseHeader(bytes) !== undefined;
      const start = yield* this.#store.readRange(
        cid,
        0,
        Math.min(size, HEADER_BYTES_MAX),
        isHeader,
      );
      if (start instanceof Error) return start;
      this.#header = parseHeader(start)!;
    }
    const { offset, length, crc } = extentIn(this.#header);
    return yield* this.#store.readRange(cid, offset, length, (bytes) => crc32c(bytes) === crc);
  }
}
