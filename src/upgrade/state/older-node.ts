/**
 * Recognises the runs of a trigger that a node below level 10 has prepared wrongly. Such a node could
 * work in a cell of level 10, so its logs may contain their `fire` commands.
 */
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { type CommandOf } from '../../core/cell/spec/commands.ts';
import { type TriggerValue } from '../../records/automation/trigger.ts';

const FIELDS = ['packages', 'publishes', 'rows', 'hasFinalErrors'] as const;

const USES_TRIGGER = /SKEIN_TRIGGER|SKEIN_SCHEDULED_TIME|\$\{\{[^}]{0,200}\btrigger\./;

/** Says why a run is refused that such a node would execute without its trigger's name and time. */
export function olderWorkerProblem(
  { legacyKeys, spec }: CommandOf<'fire'>,
  stored: string,
): string | undefined {
  return legacyKeys === true && USES_TRIGGER.test(spec || stored)
    ? 'it uses its trigger, and a node runs an older version'
    : undefined;
}

/** Says what the run `given` has lost of the one that is stored in its trigger. */
export function olderPreparerProblem(
  command: CommandOf<'fire'>,
  { on }: Pick<TriggerValue, 'on'>,
  stored: RunSpec,
  given: RunSpec,
): string | undefined {
  if (command.spec && dropsApprovers(stored, given))
    return 'it names approvers, and the node that prepared the run is too old for them';
  if (command.spec && (keepsStandIn(stored, given) || dropsFields(stored, given)))
    return 'the node that prepared the run is too old for its shares, tables or packages';
  // The commits of a repository have their own pipeline files, which may lack the setting.
  if (on.repository === undefined && dropsCacheAge(stored, given))
    return 'the node that prepared the run is too old for `cache-age`';
  return undefined;
}

/**
 * Whether a run that a node made from a trigger has lost the approvers of one of its modules. An
 * older node drops them if it encodes the stored run again.
 */
function dropsApprovers(stored: RunSpec, given: RunSpec): boolean {
  const guarded = new Set(
    stored.modules.flatMap(({ name, wait }) => (wait?.approvers ? name : [])),
  );
  return given.modules.some(({ name, wait }) => guarded.has(name) && !wait?.approvers);
}

/** Whether an older node has taken the empty stand-in for files on a share as the real input. */
function keepsStandIn(stored: RunSpec, given: RunSpec): boolean {
  return Object.keys(stored.params).some((name) => {
    const [standIn, files] = [filesOfParam(stored.params, name), filesOfParam(given.params, name)];
    if (standIn?.share === undefined || standIn.size !== 0 || files === undefined) return false;
    // A real empty file can have the same CID, if it was uploaded or has a checksum.
    const isReal = (files.marks ?? files.share?.checksum) !== undefined;
    return !isReal && files.cid === standIn.cid && files.name === standIn.name;
  });
}

/** Whether an older node has dropped fields of a module when it encoded the stored run again. */
function dropsFields(stored: RunSpec, given: RunSpec): boolean {
  const byName = new Map(stored.modules.map((module) => [module.name, module]));
  return given.modules.some((module) => {
    const original = byName.get(module.name);
    if (original?.publishes?.leftovers !== undefined && module.publishes?.leftovers === undefined)
      return true;
    return FIELDS.some((key) => original?.[key] !== undefined && module[key] === undefined);
  });
}

/** Whether a node of level 6 has dropped `cache-age` when it encoded the stored run again. */
function dropsCacheAge(stored: RunSpec, given: RunSpec): boolean {
  return stored.retention?.cacheAgeMs !== undefined && given.retention?.cacheAgeMs === undefined;
}
