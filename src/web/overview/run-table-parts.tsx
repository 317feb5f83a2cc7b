/** The parts that the tables of retained and of expired runs share. */
import type { ComponentChildren } from 'preact';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { now } from '../api/cluster.ts';
import { query, setQuery } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Link, Params } from '../ui/components.tsx';
import { clock, when } from '../ui/format.ts';
import { Icon, statuses, StatusIcon, type IconName, type Status } from '../ui/icon.tsx';
import { durationText, type RunTimes } from './run-facts.ts';
import type { RunChanges } from '../history/run-changes.ts';

type Run = Pick<
  RunSummaryJson,
  'name' | 'phase' | 'rerunOf' | 'trigger' | 'git' | 'startedBy' | keyof RunTimes
>;

export const PAGE_SIZE = 50;
const PARAMS_SHOWN = 2;
const CHANGES_SHOWN = 4;

/** The filters that the URL can hold, without values. */
export const noFilter = { find: '', name: '', phase: '', trigger: '', since: '' };

export function isFiltered(): boolean {
  return [...Object.keys(noFilter), 'cursor'].some((key) => query(key) !== '');
}

export const triggerKinds = new Map<string, readonly [text: string, icon: IconName]>([
  ['schedule', ['Schedule', 'calendar']],
  ['webhook', ['Webhook', 'hook']],
  ['files', ['Directory', 'folder']],
  ['manual', ['Manual', 'play']],
]);

/** The cursor of the page before each visited page. The API only pages forwards. */
const previousCursors = new Map<string, string>();

export function Pager({ nextCursor }: { nextCursor: string | null }) {
  const cursor = query('cursor');
  const turnTo = (to: string): void => {
    setQuery({ cursor: to }, true);
    document.querySelector('.page')?.scrollTo(0, 0);
  };
  const next = (): void => {
    if (nextCursor === cursor) return;
    previousCursors.set(nextCursor!, cursor);
    turnTo(nextCursor!);
  };
  return (
    <div class="actions">
      <Button
        class="small"
        disabled={cursor === ''}
        onClick={() => turnTo(previousCursors.get(cursor) ?? '')}
      >
        {cursor === '' || previousCursors.has(cursor) ? 'Previous' : 'Newest'}
      </Button>
      <Button class="small" disabled={nextCursor === null} onClick={next}>
        Next
      </Button>
    </div>
  );
}

/** @param props `checkbox` selects all rows. Each row must then have one too. */
export function RunTable(props: {
  hasModules?: boolean;
  checkbox?: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <div class="scroll">
      <table class="table" aria-label="Runs">
        <thead>
          <tr>
            {props.checkbox && <th class="of-choice">{props.checkbox}</th>}
            <th>Status</th>
            <th>Run</th>
            <th>Parameters</th>
            <th>Trigger</th>
            {props.hasModules && <th class="wide-only">Modules</th>}
            <th class="num" aria-sort="descending">
              Submitted
              <Icon name="desc" />
            </th>
            <th class="num">Duration</th>
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  );
}

export function RunRow(props: {
  run: Run;
  state: Status;
  /** The line below the run's name, such as the cause of its failure. */
  note: string;
  params: Parameters<typeof Params>[0]['params'];
  /** What differs from the run before. It takes the place of the other parameters. */
  changes?: RunChanges | undefined;
  paramsTitle?: string | undefined;
  /** The content of the column Modules, if the table has it. */
  modules?: ComponentChildren;
  checkbox?: ComponentChildren;
  /** The run's link and tags. */
  children: ComponentChildren;
}) {
  const { run, state, note, params, paramsTitle, modules } = props;
  const started = when(run.submittedAt, now.value);
  return (
    <tr>
      {props.checkbox && <td class="of-choice">{props.checkbox}</td>}
      <td class="of-status">
        <span class="row">
          <StatusIcon state={state} label="" />
          <span>{statuses[state][2]}</span>
        </span>
      </td>
      <td class="of-name">
        <span class="row">{props.children}</span>
        {note !== '' && note !== run.phase && (
          <span class={`sub clip ${state === 'failed' ? 'toned bad' : ''}`} title={note}>
            {note}
          </span>
        )}
      </td>
      <td class="of-params" title={paramsTitle}>
        <RowParams params={params} changes={props.changes} />
      </td>
      <td class="of-trigger">
        <StartedBy run={run} />
      </td>
      {modules && <td class="wide-only">{modules}</td>}
      <td class="num of-start">
        {started === clock(run.submittedAt) && <span class="muted">Today </span>}
        {started}
      </td>
      <td class="num of-duration">{state === 'blocked' ? '–' : durationText(run, now.value)}</td>
    </tr>
  );
}

function RowParams({ params, changes }: Pick<Parameters<typeof RunRow>[0], 'params' | 'changes'>) {
  const { params: changed = {}, notes = [] } = changes ?? {};
  const hasChanged = Object.keys(changed).length > 0;
  return (
    <span class={hasChanged ? 'params changed' : 'params'}>
      {notes.map((note) => (
        <span key={note} class="tag changed">
          {note}
        </span>
      ))}
      <Params
        params={hasChanged ? changed : params}
        max={hasChanged ? CHANGES_SHOWN : PARAMS_SHOWN}
      />
    </span>
  );
}

function StartedBy({ run: { name, rerunOf, trigger, git, startedBy } }: { run: Run }) {
  const kind = trigger?.kind ?? 'manual';
  const [text, icon] =
    kind === 'webhook' && git?.event
      ? (['Commit', 'commit'] as const)
      : (triggerKinds.get(kind) ?? [kind, 'play']);
  const detail = kind === 'manual' ? startedBy : trigger?.name;
  return (
    <span class="row" title={startedBy}>
      <Icon name={rerunOf === '' ? icon : 'rerun'} class="muted" />
      {rerunOf === '' ? text : 'Rerun'}
      {rerunOf === '' ? (
        <span class="muted clip">{detail !== name && detail}</span>
      ) : (
        <Link to={`/runs/${rerunOf}`} class="muted clip">
          of {rerunOf.split('-')[0]}
        </Link>
      )}
    </span>
  );
}
