/**
 * Derives `SKEIN_IDEMPOTENCY_KEY` from the request instead of the run. The key therefore stays the
 * same after a takeover, and when both sides of a partition create a run for the same request.
 * A repair uses the request of the run that it continues.
 * It ignores the leading byte order marks that stored runs may have lost.
 */
import { hasLeadingMark, withoutLeadingMarks } from '../../../lib/byte-order-mark.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { Hasher } from '../../../lib/hash.ts';
import { jsonText } from '../../../lib/json-text.ts';
import { mutant } from '../../../lib/mutants.ts';
import { own } from '../../../lib/own.ts';
import { isOpaque } from '../../../lib/values/opaque-json.ts';
import { shareFilesText } from '../../spec/shares/share-files.ts';
import { moduleName, specOf } from '../accessors.ts';
import { paramsThatCount, filesOfParam } from '../../spec/files/files.ts';
import { hashItem, producingItem } from '../foreach.ts';
import { inputsHashOfModule } from '../inputs.ts';
import { declaredParams } from '../../spec/files/source.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';
import { nodeOfItem } from '../lists/node-lists.ts';
import { keyRequestOf } from './key-requests.ts';

const requestDigests = new WeakMap<RunRecord, Map<string, string>>();

/**
 * Returns a module's idempotency key.
 * @returns undefined only with a mutant. The worker then uses `legacyKey`.
 */
export function idempotencyKeyOf(state: CellState, module: ModuleRecord): string | undefined {
  const { run } = module;
  if (mutant(state.hooks, 'key-from-run-id')) return undefined;
  const name = moduleName(module);
  if (run.legacyKeyPrefix !== '')
    return legacyKey(run.legacyKeyPrefix, name, inputsHashOfModule(state, module));
  const digest = requestDigest(run, keyRequestOf(state, module));
  if (module.item === -1) return `${digest}/${name}`;
  // Include the item's content in the key. Two sides of a partition may have computed different
  // lists, and an external service must not mistake one item for another.
  const hasher = new Hasher().text(digest);
  hashItem(hasher, module, (source) =>
    hasLeadingMark(source) && !isStoredAsJsonText(module) ? withoutLeadingMarks(source) : source,
  );
  // A node may have another position in the other side's list.
  return `${hasher.hex()}/${nodeOfItem(module) === undefined ? name : specOf(module).name}`;
}

/** Whether an item's value is stored inside JSON text, where no mark was ever lost. */
function isStoredAsJsonText(item: ModuleRecord): boolean {
  const { source } = specOf(item).foreach!;
  if (source.type !== 'value') return false;
  const producer = producingItem(item);
  if (producer !== undefined) return isOpaque(own(producer.outcome?.values, source.output));
  const list = own(item.run.modules[source.module]!.outcome?.values, source.output);
  return isOpaque(list) || typeof list === 'string';
}

/** Returns the idempotency key of a run with `legacyKeyPrefix`. */
export function legacyKey(runId: string, module: string, inputsHash: string): string {
  return `${runId}/${module}/${inputsHash}`;
}

/**
 * Hashes a run's request. The pipeline name and parameters are included, because a forgotten
 * request key may be reused for other work.
 */
function requestDigest(run: RunRecord, requestKey: string): string {
  const digests = getOrCreate(requestDigests, run, () => new Map<string, string>());
  return getOrCreate(digests, requestKey, () => {
    const values = { ...paramsThatCount(declaredParams(run.spec.params)) };
    // Two sides of a partition may list different files for one occasion, whose key is never reused.
    for (const name of run.spec.occasion === undefined ? [] : Object.keys(values)) {
      const share = filesOfParam(run.spec.params, name)?.share;
      if (share !== undefined) values[name] = shareFilesText(share);
    }
    const params = jsonText(withoutLeadingMarks(values));
    const pipeline = withoutLeadingMarks(run.spec.name);
    return new Hasher().text(requestKey).text(pipeline).text(params).hex();
  });
}
