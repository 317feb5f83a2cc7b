/** Levels 0 to 5 stored only the text of a module's note. */
import { beginsAs } from '../../core/cell/spec/sentences.ts';
import type { ModulePhase } from '../../core/cell/spec/types.ts';
import { NOTE_CODES } from '../../core/cell/state/notes/note-codes.ts';

/** Derives the codes of a note of levels 0 to 5, which had none of the warnings. */
export function codesOfOldNote(phase: ModulePhase, note: string): number {
  if (phase === 'skipped' && beginsAs(note, 'conditionFalse')) return NOTE_CODES.conditionFalse;
  return phase === 'failed' && beginsAs(note, 'effectNotRepeated')
    ? NOTE_CODES.effectNotRepeated
    : 0;
}
