/** Keeps the few facts about a trigger's run that the leader checks often, without the whole run. */
import { SECRET_REFERENCE } from '../../../records/automation/notifications.ts';
import type { TriggerValue } from '../../../records/automation/trigger.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { specProblem } from '../../../core/cell/spec/run-spec.ts';
import { usesShares } from '../../../core/cell/spec/shares/uses-shares.ts';
import { isSourceParam } from '../../../core/cell/spec/files/source.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import type { Row, Version } from '../../../core/cell/tables/table.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { isTaskModule } from '../../../core/cell/spec/task-modules.ts';

export interface Outline {
  readonly spec: Pick<RunSpec, 'name' | 'notify'>;
  /** The secrets that the trigger uses, each with whether it must exist. */
  readonly secrets: ReadonlyMap<string, boolean>;
  /** Whether the stored run must never start, because it has stand-ins for a share or a remote `source`. */
  readonly isCompiledEachRun: boolean;
  /** See `isCheckedEachRun`. The reducer does not read it. */
  readonly isCheckedEachRun: boolean;
  /** The modules that have `fixed-path` and may run. */
  readonly withFixedPath: readonly Pick<ModuleSpec, 'name' | 'requires' | 'action' | 'fixedPath'>[];
}

const outlines = new WeakMap<Version, Outline>();

export function outlineOf({ versions: [version] }: Row): Outline {
  return getOrCreate(outlines, version, () => {
    const { on, spec: text, sourceSecret, placeholders = [] } = triggerValueOf(version);
    const stored = decodeStoredRun(text);
    const spec = stored !== undefined && specProblem(stored) === undefined ? stored : undefined;
    const secrets = new Map<string, boolean>();
    for (const { secrets: names = [], variableSecrets = [], condition } of spec?.modules ?? [])
      for (const name of condition?.under === 0 ? [] : names)
        secrets.set(name, secrets.get(name) === true || !variableSecrets.includes(name));
    const ofReceivers = (spec?.notify ?? []).flatMap(({ url }) =>
      Array.from(url.matchAll(SECRET_REFERENCE), ([, name]) => name),
    );
    for (const name of [...secretsOfSettings(on), sourceSecret, ...ofReceivers])
      if (name !== undefined && name !== '') secrets.set(name, true);
    return {
      spec: { name: spec?.name ?? '', ...(spec?.notify && { notify: spec.notify }) },
      secrets,
      withFixedPath: (spec?.modules ?? [])
        .filter(({ fixedPath, condition }) => fixedPath === true && condition?.under !== 0)
        .map(({ name, requires, action }) => ({ name, requires, action, fixedPath: true })),
      isCompiledEachRun:
        spec !== undefined && (placeholders.some(isSourceParam) || usesShares(spec)),
      isCheckedEachRun: spec !== undefined && isCheckedEachRun(spec),
    };
  });
}

/**
 * Whether a stored run is compiled again although nothing in it changes. An earlier release may have
 * accepted a table that it misread, or withheld the position of a strict item.
 */
export function isCheckedEachRun(spec: RunSpec): boolean {
  const hasText = spec.origin !== undefined && Object.hasOwn(spec.bundles, spec.origin.bundle);
  if (!hasText || spec.modules.some(isTaskModule)) return false;
  return spec.modules.some(
    ({ rows, foreach, strictCache }) =>
      (rows !== undefined && rows.param !== '') || (strictCache === true && foreach !== undefined),
  );
}

export function secretsOfSettings({ webhook, repository }: TriggerValue['on']): string[] {
  return [webhook?.secret, repository?.tokenSecret, repository?.webhookSecret].flatMap(
    (name) => name || [],
  );
}
