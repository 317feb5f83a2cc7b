/**
 * Finds the source files that mention certain environment variables, because a cache key must cover
 * what a module may read through them. The hash cache keeps the result for each file.
 */
import { CPUS_VARIABLE } from '../../../core/cell/cache/cpu-count.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { createReadStream } from '../../disk.ts';
import type { LocalFile } from './find-source.ts';

export const SEARCHED_VARIABLES = [
  'SKEIN_PARAMS_FILE',
  'SKEIN_ITEM_INDEX',
  'SKEIN_MODULE',
  CPUS_VARIABLE,
] as const;

export type SearchedVariable = (typeof SEARCHED_VARIABLES)[number];

/** One bit for each of `SEARCHED_VARIABLES` that a file contains. */
export type Mentions = number;

const ALL_MENTIONS: Mentions = 2 ** SEARCHED_VARIABLES.length - 1;
/** A name may begin this far before the chunk in which it ends. */
const OVERLAP_BYTES = Math.max(...SEARCHED_VARIABLES.map(({ length }) => length));
/** The number of files that are read at the same time. */
const SEARCHED_AT_ONCE = 32;

/** What earlier submissions have found in the files that are unchanged since. */
export interface KnownMentions {
  mentionsOf(file: LocalFile): Mentions | undefined;
  noteMentions(file: LocalFile, mentions: Mentions): void;
  save(): Promise<void>;
}

export function mentionsIn({ buffer, byteOffset, byteLength }: Uint8Array): Mentions {
  const bytes = Buffer.from(buffer, byteOffset, byteLength);
  return SEARCHED_VARIABLES.reduce(
    (mentions, name, bit) => (bytes.includes(name) ? mentions | (1 << bit) : mentions),
    0,
  );
}

/** Searches the source files of one submission. It reads each at most once, and only if it is new. */
export class MentionSearch {
  readonly #openKnown: () => Promise<KnownMentions> | undefined;
  #known: Promise<KnownMentions> | undefined;
  readonly #searched = new Map<string, Promise<Mentions>>();

  constructor(openKnown: () => Promise<KnownMentions> | undefined) {
    this.#openKnown = openKnown;
  }

  /** Returns the variables that any of the files mentions. */
  async variablesIn(files: readonly LocalFile[]): Promise<SearchedVariable[]> {
    const known = await (this.#known ??= this.#openKnown());
    const unknown: LocalFile[] = [];
    let all: Mentions = 0;
    for (const file of files) {
      const mentions = known?.mentionsOf(file);
      if (mentions === undefined) unknown.push(file);
      else all |= mentions;
    }
    const searchOnce = (file: LocalFile): Promise<Mentions> =>
      getOrCreate(this.#searched, file.file, () => search(file, known));
    for (let at = 0; at < unknown.length; at += SEARCHED_AT_ONCE) {
      const found = await Promise.all(unknown.slice(at, at + SEARCHED_AT_ONCE).map(searchOnce));
      for (const mentions of found) all |= mentions;
    }
    return SEARCHED_VARIABLES.filter((_, bit) => (all & (1 << bit)) !== 0);
  }

  /** Keeps what was found for later submissions. */
  async save(): Promise<void> {
    await (await this.#known)?.save();
  }
}

async function search(file: LocalFile, known: KnownMentions | undefined): Promise<Mentions> {
  let mentions: Mentions = 0;
  let end: Buffer = Buffer.alloc(0);
  try {
    for await (const chunk of createReadStream(file.file)) {
      const bytes = Buffer.concat([end, chunk as Buffer]);
      mentions |= mentionsIn(bytes);
      end = bytes.subarray(-OVERLAP_BYTES);
    }
  } catch {
    // A file that can no longer be read might have mentioned anything.
    return ALL_MENTIONS;
  }
  known?.noteMentions(file, mentions);
  return mentions;
}
