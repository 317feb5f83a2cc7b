/** Adds warnings to the notes of modules. */
import { NOTE_LENGTH_MAX } from '../../spec/limits.ts';
import { sentence } from '../../spec/sentences.ts';
import { clip } from '../mutate.ts';
import { NOTE_CODES, type CodedNote } from './note-codes.ts';

/** Clipping a module's name to this length leaves room for the whole warning in a note. */
export const NAME_SHOWN_MAX = 40;

/** Appends a warning and its code. */
export function withWarning(
  { note, noteCodes }: CodedNote,
  warning: string,
  code: keyof typeof NOTE_CODES,
): CodedNote {
  return { note: appendWarning(note, warning), noteCodes: noteCodes | NOTE_CODES[code] };
}

/** Appends a warning. The earlier text is shortened so that the warning fits. */
export function appendWarning(note: string, warning: string): string {
  if (note === '') return sentence('warning', { warning });
  const start = clip(note, NOTE_LENGTH_MAX - sentence('withWarning', { note: '', warning }).length);
  return sentence('withWarning', { note: start, warning });
}
