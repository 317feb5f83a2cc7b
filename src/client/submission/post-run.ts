/** Sends a compiled run to a node, which may be older than this client. */
import { LEVEL, featureLevels } from '../../core/cell/spec/level.ts';
import { needsLongLists } from '../../core/cell/spec/lists/long-lists.ts';
import {
  EVERY_NODE_FEATURE,
  LONG_LISTS,
  needsNewer,
  reducedTo,
  unknownAt,
} from '../../core/cell/spec/versioned-fields.ts';
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import { withoutNumberTypesTool } from '../../core/cell/spec/python-number-types.ts';
import { runsOnEveryNode } from '../../core/cell/spec/lists/foreach-spec.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import type { AcceptedJson } from '../../http/views/runs.ts';
import type { Client } from '../client.ts';

/**
 * @param isRepeatable Whether to use an idle connection, which may hide that a node got the request.
 * @param signalUntilSent Ends the submission, unless a node may have received it.
 */
export function postRun(
  client: Client,
  spec: RunSpec,
  requestKey: string,
  isRepeatable = false,
  signalUntilSent?: AbortSignal,
): Promise<AcceptedJson> {
  return sendSpec(spec, async (known) => {
    const body = { spec: known, ...(usesShares(known) && { justListed: true }) };
    const input = { body, requestKey, isRepeatable, signalUntilSent };
    const accepted = await client.call('POST /api/v1/runs', input);
    if (known.keepsTypes === true || withoutNumberTypesTool(spec) === spec) return accepted;
    const warning =
      'this node gives Python functions 1 for 1.0, and no exact large integers; upgrade Skein on all nodes';
    return { ...accepted, warnings: [...(accepted.warnings ?? []), warning] };
  });
}

/**
 * Sends a request that contains a spec. An older node rejects unknown fields, so the request is
 * retried without them if the run does not depend on them.
 */
export async function sendSpec<T>(spec: RunSpec, send: (spec: RunSpec) => Promise<T>): Promise<T> {
  let level = LEVEL;
  let known = spec;
  for (;;) {
    try {
      return await send(known);
    } catch (error) {
      if (!isSkeinError(error, 'REQUEST_INVALID')) throw error;
      // A node refuses a kind of action that it does not know as an invalid `type`.
      const newAction = /action\.type\b/.test(error.message)
        ? unknownAt(featureLevels.newestActions - 1, spec)
        : undefined;
      if (newAction !== undefined) throw needsNewer(newAction);
      if (/source\.type\b/.test(error.message) && spec.modules.some(runsOnEveryNode))
        throw needsNewer(EVERY_NODE_FEATURE);
      // An older node refuses a long list by its own limit, with the message of its schema library.
      if (needsLongLists(spec) && /\bToo big\b/.test(error.message)) throw needsNewer(LONG_LISTS);
      if (!/Unrecognized key/.test(error.message)) throw error;
      const refused = known;
      while (known === refused && level > 0) known = reducedTo(--level, refused);
      if (known === refused) throw error;
      const unsaid = unknownAt(level, spec);
      if (unsaid !== undefined) throw needsNewer(unsaid);
    }
  }
}
