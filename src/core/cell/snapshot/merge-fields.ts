/** Encodes and decodes the optional fields of a run, most of which serve merges. */
import { TrailingFields } from '../../../records/trailing-fields.ts';
import type { NodeId, RunId } from '../../lib/ids.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import { FOREACH_ITEMS_MAX } from '../spec/limits.ts';
import { encodeOutcome, readOutcome } from '../spec/encoding/outcome-encoding.ts';
import { textsOf } from '../spec/encoding/record-encoding.ts';
import {
  cancelCodes,
  type CancelCode,
  type ForeignResult,
  type RunRecord,
  type Writable,
} from '../state/state.ts';
import { userOf } from '../state/users/user.ts';
import { readTable, encodeTable } from '../tables/snapshot.ts';
import { encodePins, readPins } from '../images/encoding.ts';
import { resultKey } from '../rules/partitions/foreign-results.ts';

/**
 * Encodes the merge fields of a run.
 * @returns undefined if all of them have their defaults, as in most runs.
 */
export function encodeMergeFields(run: RunRecord): EncodedValue | undefined {
  const { legacyKeyPrefix, turn, pauses, deferred, startedBy, tokenId, images } = run;
  const isPlain = legacyKeyPrefix === '' && turn === 0 && pauses === null && deferred === null;
  const isMerged = run.hasFailed || run.spared.length > 0 || run.earlierRuns.length > 0;
  const trailing = new TrailingFields<EncodedValue>([])
    .row(run.slotsMax > 0, run.slotsMax)
    .row(run.streams, run.streams)
    .row(run.itemsMax > 0, run.itemsMax)
    .row(run.wasStored, run.wasStored)
    .cut();
  const hasAll = isMerged || trailing.length > 0;
  if (isPlain && !hasAll && startedBy === '' && images.length === 0 && run.cancelCode === '')
    return undefined;
  const results = Array.from(deferred?.values() ?? [], resultPlain);
  const fields = [legacyKeyPrefix, turn, pauses === null ? null : encodeTable(pauses), results];
  if (hasAll)
    return [
      ...fields,
      startedBy,
      encodePins(run),
      tokenId,
      run.cancelCode,
      run.hasFailed,
      run.spared,
      run.earlierRuns,
      ...trailing,
    ];
  if (run.cancelCode !== '')
    return [...fields, startedBy, encodePins(run), tokenId, run.cancelCode];
  if (tokenId !== '') return [...fields, startedBy, encodePins(run), tokenId];
  if (images.length > 0) return [...fields, startedBy, encodePins(run)];
  return startedBy === '' ? fields : [...fields, startedBy];
}

function resultPlain(result: ForeignResult): EncodedValue {
  const { template, item, items, outcome, holders, nodeId, fence, attempt } = result;
  const { startedAt, finishedAt, sameInputs } = result;
  const execution = [holders, nodeId, fence, attempt, startedAt, finishedAt, sameInputs];
  return [template, item + 1, items + 1, encodeOutcome(outcome), ...execution];
}

/** @throws SkeinError LOG_DAMAGED */
export function readMergeFields(run: Writable<RunRecord>, plain: readonly EncodedValue[]): void {
  const reader = new EncodedReader(plain, 'merge fields of a run');
  run.legacyKeyPrefix = reader.text() as RunId | '';
  run.turn = reader.count();
  const pauses = reader.listOrNull();
  run.pauses = pauses === null ? null : readTable('pauses', pauses);
  const results = reader.list().map((item) => readResult(run, new EncodedReader(item, 'result')));
  if (reader.remaining > 0) run.startedBy = reader.text();
  if (reader.remaining > 0) run.images = readPins(run, reader.list());
  if (reader.remaining > 0) run.tokenId = reader.text();
  if (reader.remaining > 0) run.cancelCode = readCancelCode(reader.text());
  if (reader.remaining > 0) {
    run.hasFailed = reader.flag();
    run.spared = reader.list() as readonly number[];
    if (run.spared.some((at) => !Number.isInteger(at) || run.spec.modules[at] === undefined))
      throw damaged(`run ${run.number} spares a module that does not exist`);
    run.earlierRuns = textsOf(reader.list());
  }
  if (reader.remaining > 0) run.slotsMax = reader.count();
  if (reader.remaining > 0) run.streams = reader.flag();
  if (reader.remaining > 0) run.itemsMax = reader.count();
  if (reader.remaining > 0) run.wasStored = reader.flag();
  run.user = userOf(run);
  reader.end();
  run.deferred = results.length === 0 ? null : new Map(results.map((one) => [resultKey(one), one]));
}

function readCancelCode(text: string): CancelCode {
  const code = cancelCodes.find((one) => one === text);
  if (code === undefined) throw damaged(`unknown cancel code ${text}`);
  return code;
}

function readResult(run: RunRecord, reader: EncodedReader): ForeignResult {
  const result = {
    template: reader.count(),
    item: reader.count() - 1,
    items: reader.count() - 1,
    outcome: readOutcome(new EncodedReader(reader.list(), 'outcome')),
    holders: textsOf(reader.list()) as NodeId[],
    nodeId: reader.text() as NodeId | '',
    fence: reader.count(),
    attempt: reader.count(),
    startedAt: reader.count(),
    finishedAt: reader.count(),
    sameInputs: reader.flag(),
  };
  reader.end();
  const { template, item, items } = result;
  const module = run.spec.modules[template];
  const isItemValid = items === -1 ? item === -1 : module?.foreach !== undefined && item < items;
  if (module === undefined || !isItemValid || items > FOREACH_ITEMS_MAX)
    throw damaged(`run ${run.number} has a result for a module that does not exist`);
  return result;
}
