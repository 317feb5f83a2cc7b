/** The buttons that cancel or rerun the runs of a list, or those that the user has selected. */
import { useSignal } from '@preact/signals';
import { grouped, groupedCount } from '../../core/text/count.ts';
import {
  bulkActionOf,
  isActiveState,
  shownState,
  type BulkAction,
  type RunState,
} from '../../core/text/run-states.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { get, type Fields } from '../api/api.ts';
import { forWeb, withHint } from '../api/web-hints.ts';
import { write } from '../api/writes.tsx';
import { Button, Confirmation } from '../ui/button.tsx';
import { statusOfState } from '../ui/components.tsx';
import { statuses } from '../ui/icon.tsx';
import { toast } from '../ui/toasts.tsx';

type Target = Pick<Fields<'POST', 'runs:cancel'>['body'], 'runs' | 'selection'>;
export type ListFilter = Pick<
  Fields<'GET', 'runs'>,
  'state' | 'name' | 'find' | 'findGit' | 'trigger' | 'since'
>;

/** What a confirmation names. It never changes while its dialog is open. */
interface Counted {
  readonly action: BulkAction;
  readonly target: Target;
  /** The number of runs in each state. */
  readonly counts: ReadonlyMap<RunState, number>;
}

const words = {
  cancel: { verb: 'Cancel', past: 'Cancelled', skipped: 'had started or changed meanwhile' },
  rerun: { verb: 'Rerun', past: 'Reran', skipped: 'no longer needed it' },
} satisfies Record<BulkAction, object>;

/**
 * Shows nothing until the list is filtered by a state.
 * @param filter Returns the filters of the page, with the start of its time range as of now.
 */
export function ListAction({ filter, count }: { filter: () => ListFilter; count: number }) {
  const { state } = filter();
  const action = state && bulkActionOf[state];
  // The list on the screen may still be that of the previous filter, so the runs are counted again.
  const countAgain = async (): Promise<Counted | undefined> => {
    const list = await get('runs', { ...filter(), limit: 1, select: 'all', consistency: 'strong' });
    if (list.count === 0) return void toast('No runs match the filters any more.');
    const counts = new Map([[state!, list.count]]);
    return { action: action!, counts, target: { selection: list.selection ?? '' } };
  };
  return <ActionButton action={action} count={count} noun="run" onCount={countAgain} />;
}

/** @param selection The `selection` of the list that shows the runs. */
export function SelectionActions(props: {
  runs: readonly RunSummaryJson[];
  selection: string;
  onDone: () => void;
}) {
  const { selection, onDone } = props;
  return (['cancel', 'rerun'] as const).map((action) => {
    const runs = props.runs.filter((run) => bulkActionOf[shownState(run)] === action);
    const onCount = async (): Promise<Counted> => ({
      action,
      counts: new Map(
        Array.from(Map.groupBy(runs, shownState), ([state, all]) => [state, all.length]),
      ),
      target: { runs: runs.map(({ runId }) => runId), selection },
    });
    return (
      <ActionButton
        key={action}
        {...{ action, onCount, onDone }}
        count={runs.length}
        noun="selected run"
      />
    );
  });
}

function ActionButton(props: {
  action: BulkAction | undefined;
  count: number;
  noun: string;
  onCount: () => Promise<Counted | undefined>;
  onDone?: () => void;
}) {
  const { action, count, noun, onCount, onDone } = props;
  const counted = useSignal<Counted | undefined>(undefined);
  const asked = counted.value;
  return (
    <>
      {action !== undefined && count > 0 && (
        <Button
          class={action === 'cancel' ? 'danger' : ''}
          role="runner"
          onClick={async () => (counted.value = await onCount())}
        >
          {words[action].verb} {groupedCount(count, noun)}…
        </Button>
      )}
      {asked && (
        <Confirmation
          title={`${labelOf(asked)}?`}
          text={consequencesOf(asked)}
          action={labelOf(asked)}
          isDangerous={asked.action === 'cancel'}
          onClose={() => (counted.value = undefined)}
          onConfirm={() => perform(asked).then(onDone)}
        />
      )}
    </>
  );
}

function labelOf({ action, counts }: Counted): string {
  const total = [...counts.values()].reduce((sum, count) => sum + count, 0);
  return `${words[action].verb} ${groupedCount(total, 'run')}`;
}

function consequencesOf({ action, counts, target }: Counted): string {
  const states = [...counts.keys()];
  const listed = Array.from(
    counts,
    ([state, count]) => `${grouped(count)} ${statuses[statusOfState(state)][2].toLowerCase()}`,
  );
  return [
    `${listed.join(', ')}${target.runs ? '' : ', on all pages of this list'}.`,
    action === 'rerun' &&
      'Only the modules that did not succeed run again. A job that is not due yet keeps its time.',
    states.some(isActiveState) && 'Running modules are stopped, and clean-up modules still run.',
    action === 'cancel' &&
      !states.every(isActiveState) &&
      'A waiting run that starts in the meantime continues.',
    'No other runs are affected. The node finishes this even if you close the page.',
  ]
    .filter(Boolean)
    .join(' ');
}

async function perform({ action, target }: Counted): Promise<void> {
  const { done, skipped, refused, refusals } = await (action === 'cancel'
    ? write('runs:cancel', { body: target })
    : write('runs:rerun', { body: { ...target, failedOnly: true } }));
  const { past, skipped: why } = words[action];
  const others = skipped > 0 ? `, and left ${grouped(skipped)} that ${why}` : '';
  const summary = `${past} ${groupedCount(done, 'run')}${others}.`;
  if (refused > 0)
    toast(
      `${summary} ${grouped(refused)} refused, such as: ${withHint(forWeb(refusals[0]!))}`,
      'failed',
    );
  else toast(summary, skipped > 0 ? 'warning' : 'succeeded');
}
