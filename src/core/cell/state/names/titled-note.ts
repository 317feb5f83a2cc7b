/** Shows a module's note with the titles that users know. */
import { sentence, shownNote, valuesIn } from '../../spec/sentences.ts';
import { moduleTitle } from '../item-names.ts';
import type { RunRecord } from '../state.ts';
import { moduleByName } from './module-index.ts';
import { inUserTerms } from './exec-names.ts';

const DEPENDENCY_NOTES = ['dependencyFailed', 'dependencyRanAnyway', 'dependencyEnded'] as const;

/** Translates a stored note. A dependency that is stored as `align[4]` becomes `align (liver)`. */
export function titledNote(run: RunRecord, note: string): string {
  for (const code of DEPENDENCY_NOTES) {
    const values = valuesIn(note, code);
    const dependency = values && moduleByName(run, values['module']!);
    if (values === undefined || dependency === undefined) continue;
    const phase = values['phase'] ?? '';
    return shownNote(sentence(code, { module: moduleTitle(dependency), phase }));
  }
  return inUserTerms(run, shownNote(note));
}
