/**
 * The facts in a module's note that rules depend on. They are stored as bits beside the text, so
 * that no rule has to parse it.
 */
import type { ModulePhase } from '../../spec/types.ts';

/** Each code is named after the sentence that it accompanies. The values are stored. */
export const NOTE_CODES = {
  conditionFalse: 2,
  effectNotRepeated: 4,
  failedValuesUnset: 8,
  noFilesKept: 4096,
  untypedResult: 16,
  itemsDiscarded: 32,
  usedResultDiscarded: 64,
  nodeUnavailable: 128,
  nodeUnmatched: 256,
  noSpace: 512,
  noFixedPath: 1024,
} as const;

/**
 * Marks the codes that snapshots contain. The others were derived from a note that was stored
 * without codes, and encoding it again must give the same bytes.
 */
export const STORED = 1;

/** The text of a note and the sum of its codes. A module record is one. */
export interface CodedNote {
  readonly note: string;
  readonly noteCodes: number;
}

/** A plain string is a note without codes. */
export type Note = string | CodedNote;

export function coded(note: Note): CodedNote {
  return typeof note === 'string' ? { note, noteCodes: 0 } : note;
}

export function hasNoteCode({ noteCodes }: CodedNote, code: keyof typeof NOTE_CODES): boolean {
  return (noteCodes & NOTE_CODES[code]) !== 0;
}

export function areCodesStored({ noteCodes }: CodedNote): boolean {
  return (noteCodes & STORED) !== 0;
}

/** Returns the codes that a module gets with a note. */
export function codesToKeep(phase: ModulePhase, { noteCodes }: CodedNote): number {
  // In these two phases, a reader takes a note without stored codes for an old one.
  return noteCodes !== 0 || phase === 'skipped' || phase === 'failed' ? noteCodes | STORED : 0;
}
