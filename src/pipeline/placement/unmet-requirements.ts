/**
 * `trigger add --skip-unplaceable`. A trigger skips only for the requirements that no node met when
 * it was added. A node that is absent later, even one that the cluster forgets, causes no skip.
 */
import { requirementOf } from '../../core/cell/spec/matching.ts';
import type { ModuleSpec, Requires, RunSpec } from '../../core/cell/spec/types.ts';
import { Hasher } from '../../core/lib/hash.ts';
import { commaList } from '../../core/text/list.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { UNMET_REQUIREMENTS_MAX } from '../../records/automation/trigger-limits.ts';
import type { UnmetRequirement } from '../../records/automation/trigger.ts';
import { UNPLACEABLE_MAX } from '../../records/limits.ts';
import {
  assertSomethingRuns,
  lacksAmong,
  skipLacking,
  skipUnplaceable,
  type ListedNode,
} from './skip-unplaceable.ts';

const NAMES_SHOWN_MAX = 20;
const ANY_COMMAND = { type: 'run', command: '' } as const;

/** A missing platform is recorded by itself, so that its modules may change their other requirements. */
function platformOf({ os, arch }: Requires): Requires {
  return { os, arch, cpu: 0, memory: 0, labels: [], tools: {} };
}

function digestOf(action: ModuleSpec['action'], requires: Requires): string {
  return new Hasher().text(requirementOf({ action, requires }).key).hex();
}

/**
 * Returns the requirements of a run that none of the nodes meets.
 * @throws SkeinError LIMIT_EXCEEDED
 */
export function findUnmet(spec: RunSpec, nodes: readonly ListedNode[]): UnmetRequirement[] {
  const lacksOf = lacksAmong(nodes);
  const found = new Map<string, string>();
  const record = (action: ModuleSpec['action'], requires: Requires): string => {
    const lacks = lacksOf(action, requires);
    if (lacks !== '') found.set(digestOf(action, requires), lacks);
    return lacks;
  };
  skipLacking(
    spec,
    (action, requires) => record(ANY_COMMAND, platformOf(requires)) || record(action, requires),
  );
  if (found.size > UNMET_REQUIREMENTS_MAX)
    throw new SkeinError(
      'LIMIT_EXCEEDED',
      `--skip-unplaceable would skip modules for ${found.size} different requirements; the limit of a trigger is ${UNMET_REQUIREMENTS_MAX}`,
      { hint: 'Remove some of those modules from the pipeline.' },
    );
  return Array.from(found, ([digest, lacks]) => ({ digest, lacks }));
}

/**
 * Skips the modules and items that have one of the recorded requirements.
 * @param nodes The nodes as they are now. Whatever one of them can run is not skipped.
 * @throws SkeinError OPTION_INVALID if nothing would run, LIMIT_EXCEEDED
 */
export function skipUnmet(
  spec: RunSpec,
  unmet: readonly UnmetRequirement[] = [],
  nodes?: readonly ListedNode[],
): RunSpec {
  if (unmet.length === 0) return spec;
  const recorded = new Map(unmet.map(({ digest, lacks }) => [digest, lacks]));
  const lacksNow = nodes && lacksAmong(nodes);
  const ifRecorded = (action: ModuleSpec['action'], requires: Requires): string => {
    const lacks = recorded.get(digestOf(action, requires));
    return lacks === undefined ? '' : (lacksNow?.(action, requires) ?? lacks);
  };
  const placeable = skipLacking(
    spec,
    (action, requires) =>
      ifRecorded(ANY_COMMAND, platformOf(requires)) || ifRecorded(action, requires),
  );
  assertSomethingRuns(placeable);
  return placeable;
}

/** Names the modules and items that no node can run, with one warning for each reason. */
export function unmetWarnings(
  spec: RunSpec,
  nodes: readonly ListedNode[],
  isSkipping: boolean,
): string[] {
  const advice = isSkipping
    ? ''
    : '; add such a node, or add the trigger again with --skip-unplaceable';
  let unplaceable: RunSpec['unplaceable'];
  try {
    ({ unplaceable } = skipUnplaceable(spec, nodes));
  } catch (error) {
    if (!isSkeinError(error, 'LIMIT_EXCEEDED')) throw error;
    return [`more than ${UNPLACEABLE_MAX} modules and items need something that no node offers`];
  }
  return Array.from(
    Map.groupBy(unplaceable ?? [], ({ lacks }) => lacks),
    ([lacks, group]) => {
      const names = commaList(
        group.map(({ name }) => name),
        NAMES_SHOWN_MAX,
      );
      return `no node offers ${lacks}, so runs will ${isSkipping ? 'skip' : 'wait for'} ${names}${advice}`;
    },
  );
}
