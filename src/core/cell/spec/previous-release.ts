/** Adapts a request to a node of the previous release, which refuses the fields that it does not know. */
import { LEVEL_MIN } from './level.ts';
import type { RunSpec } from './types.ts';
import { unknownAt } from './versioned-fields.ts';
import { isRecord } from '../../../records/json.ts';
import { specAtLevel } from '../../../records/run.ts';

/**
 * Returns a body without the fields of its run that may be dropped, and without the `project` of a
 * trigger. Returns undefined if it has none of them.
 */
export function withoutNewFields(body: unknown): object | undefined {
  if (!isRecord(body) || !isRecord(body['spec']) || !Array.isArray(body['spec']['modules']))
    return undefined;
  const given = body['spec'] as unknown as RunSpec;
  const spec = specAtLevel(given, LEVEL_MIN);
  const { project, ...known } = body;
  const isUnchanged = spec === given && project === undefined;
  return isUnchanged || unknownAt(LEVEL_MIN, given) !== undefined ? undefined : { ...known, spec };
}
