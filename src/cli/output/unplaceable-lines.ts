import type { RunSpec } from '../../core/cell/spec/types.ts';
import { oneLine } from './format.ts';

/** The number of names on one line. `-o json` has all of them. */
const NAMES_SHOWN_MAX = 20;

/** Names what `--skip-unplaceable` has skipped, with one line for each reason. */
export function unplaceableLines(skipped: RunSpec['unplaceable'] = []): string[] {
  return Array.from(
    Map.groupBy(skipped, ({ lacks }) => lacks),
    ([lacks, group]) => {
      const names = group.slice(0, NAMES_SHOWN_MAX).map(({ name }) => name);
      const more = group.length > names.length ? ` and ${group.length - names.length} more` : '';
      return oneLine(`skipped, because no node offers ${lacks}: ${names.join(', ')}${more}`);
    },
  );
}
