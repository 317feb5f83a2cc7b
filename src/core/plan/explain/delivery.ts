/** Explains why the items of a streaming run wait for the receiver of their results. */
import { sentence } from '../../cell/spec/sentences.ts';
import { sharePathText } from '../../cell/spec/shares/share-path.ts';
import { specOf } from '../../cell/state/accessors.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import { hasReceiver, streamedOutputs } from '../../cell/streams/receivers.ts';
import {
  clusterSlots,
  currentBacklog,
  fillsWindow,
  isWindowFull,
} from '../../cell/streams/window.ts';
import { formatCount } from '../../text/count.ts';
import { sizeText } from '../../text/size.ts';
import type { Reason } from './reason-code.ts';

export function deliveryReason(state: CellState, module: ModuleRecord): Reason[] {
  const { run } = module;
  if (!hasReceiver(module) || !isWindowFull(state, run)) return [];
  const { items, bytes } = currentBacklog(state, run);
  if (!fillsWindow(state, run, { items, bytes })) {
    const text =
      run.awaitingCopies >= clusterSlots(state)
        ? 'waiting for earlier results to be copied to a second node'
        : `waiting for disk space, which limits this run to ${formatCount(run.itemsMax, 'item')} at a time`;
    return [{ code: 'delivery', text }];
  }
  const results = `the results of ${formatCount(items, 'item')} (${sizeText(bytes)})`;
  const publishers = streamedOutputs(run.spec).map(({ publisher }) => run.modules[publisher]!);
  const full = publishers.find(isShareFull);
  const [first] = publishers;
  const text =
    full !== undefined
      ? shareFullText(full)
      : first === undefined
        ? `waiting for \`skein exec\` to save ${results}`
        : `waiting for ${results} to be published to ${destinationOf(first)}`;
  return [{ code: 'delivery', text }];
}

export function isShareFull({ note }: ModuleRecord): boolean {
  return note === sentence('shareFull');
}

export function shareFullText(publisher: ModuleRecord): string {
  return `waiting for space on ${destinationOf(publisher)}, which is full`;
}

function destinationOf(publisher: ModuleRecord): string {
  return sharePathText(specOf(publisher).publishes!);
}
