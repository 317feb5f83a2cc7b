/** Formats the warnings about a run's packages, and those in the notes of its modules. */
import { beginsAs, warningIn } from '../../core/cell/spec/sentences.ts';
import { firstLines } from '../../core/text/list.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { oneLine } from './format.ts';
import type { Paint } from './render.ts';

const WARNINGS_SHOWN_MAX = 10;

export function warningLines({ moduleList, packages = [] }: RunJson, paint: Paint): string[] {
  const withLosses = new Set<string>();
  const lines = moduleList.flatMap(({ name, note, item }) => {
    const warning = warningIn(note);
    if (warning === undefined) return [];
    // All items run the same function, so the first one that loses values stands for the others.
    if (item !== null && beginsAs(warning, 'valueLoses')) {
      if (withLosses.has(item.of)) return [];
      withLosses.add(item.of);
    }
    return `${paint('yellow', 'warning')}: module ${oneLine(name)}: ${oneLine(warning)}`;
  });
  for (const { request, warning } of packages)
    if (warning !== undefined)
      lines.unshift(`${paint('yellow', 'warning')}: ${oneLine(`packages ${request}: ${warning}`)}`);
  return firstLines(lines, WARNINGS_SHOWN_MAX, { noun: 'warnings' });
}
