/** Shows a module's note with the titles that users know. */
import { shownNote } from '../../spec/sentences.ts';
import { moduleTitle } from './item-names.ts';
import type { RunRecord } from '../state.ts';
import { moduleByName } from './module-index.ts';
import { inUserTerms } from './exec-names.ts';

/** Translates a stored note. An item that is stored as `align[4]` becomes `align (liver)`. */
export function titledNote(run: RunRecord, note: string): string {
  const titleOf = (name: string): string => {
    const module = moduleByName(run, name);
    return module === undefined ? name : moduleTitle(module);
  };
  return inUserTerms(run, shownNote(note, titleOf));
}

/** Translates a stored note for the API, where programs match an item with its `name`. */
export function reportedNote(run: RunRecord, note: string): string {
  return inUserTerms(run, shownNote(note));
}
