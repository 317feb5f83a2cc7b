import type { RunSpec } from '../../core/cell/spec/types.ts';
import { countingNeeds, SKIPPED, SUCCESS } from '../../core/cell/state/conditions.ts';
import { commaList } from '../../core/text/list.ts';
import { dependentsOf, reachable } from '../../pipeline/compile/dependents.ts';
import { oneLine } from './format.ts';

/** The number of names on one line. `-o json` has all of them. */
const NAMES_SHOWN_MAX = 20;

/** Names what `--skip-unplaceable` has skipped, with one line for each reason. */
export function unplaceableLines(skipped: RunSpec['unplaceable'] = []): string[] {
  return Array.from(
    Map.groupBy(skipped, ({ lacks }) => lacks),
    ([lacks, group]) =>
      oneLine(
        `skipped, because no node offers ${lacks}: ${commaList(
          group.map(({ name }) => name),
          NAMES_SHOWN_MAX,
        )}`,
      ),
  );
}

/** Warns about effectful modules that may run although something before them was skipped. */
export function unplaceableWarnings({ modules, unplaceable }: RunSpec): string[] {
  if (unplaceable === undefined) return [];
  const skipped = new Set(unplaceable.map(({ name }) => name));
  // The title of an item is the name of its module, followed by its values or its position.
  const partly = new Set(unplaceable.map(({ name }) => name.replace(/(?: \(|\[).*/s, '')));
  const [behindModules, behindAny] = [behind(modules, skipped), behind(modules, partly)];
  const names = modules.flatMap(({ name, effectful, condition }, at) => {
    const status = behindModules.has(at) ? SKIPPED : SUCCESS;
    const mayRun = ((condition?.under ?? SUCCESS) & status) !== 0;
    return effectful && behindAny.has(at) && mayRun ? [name] : [];
  });
  if (names.length === 0) return [];
  return [
    `warning: these effectful modules may run without what was skipped: ${commaList(names, NAMES_SHOWN_MAX)}`,
  ];
}

/** Returns the positions of the modules that depend on one of those named, even indirectly. */
function behind(modules: RunSpec['modules'], names: ReadonlySet<string>): Set<number> {
  const dependents = dependentsOf(modules, countingNeeds);
  const direct = modules.flatMap(({ name }, at) => (names.has(name) ? dependents(at) : []));
  return new Set(reachable(new Map(direct.map((at) => [at, true])), dependents).keys());
}
