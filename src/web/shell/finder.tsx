/**
 * The global search dialog for pages, pipelines, triggers, runs, nodes and the open run's modules,
 * the keyboard shortcuts dialog, and the menu of the phone's tab bar.
 */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import type { TriggerSummaryJson } from '../../features/triggers/http/trigger-views.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { get } from '../api/api.ts';
import { nodes, now, runs } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { statusOf } from '../overview/run-link.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { when } from '../ui/format.ts';
import { Icon, StatusIcon } from '../ui/icon.tsx';
import { overlay } from '../ui/keys.ts';
import { LogOut, PageLink, TABS_SHOWN } from './navigation.tsx';
import { pages, pipelinePath } from '../pages.ts';
import { go, path } from '../route.ts';
import { openRun } from '../run/run-store.ts';
import { runTitle } from '../../core/text/run-title.ts';

const OF_EACH = 8;
/** This many runs come before the pipelines and triggers, which a long list would hide. */
const RUNS_FIRST = 2;

/** The titles of the sections of the Settings page. */
const settings = [
  ['Secrets', 'lock'],
  ['API tokens', 'key'],
  ['Notifications', 'bell'],
] as const;

interface Found {
  readonly icon: ComponentChildren;
  readonly what: string;
  readonly name: string;
  readonly to: string;
}

export function Overlay() {
  if (overlay.value === 'more') return <More />;
  return overlay.value === 'keys' ? <Keys /> : <Finder />;
}

function close(): void {
  overlay.value = '';
}

function More() {
  useEffect(() => {
    const from = path.peek();
    return path.subscribe((to) => to !== from && close());
  }, []);
  return (
    <Dialog title="More" class="more" onClose={close}>
      <nav class="nav" aria-label="More pages">
        {pages.slice(TABS_SHOWN).map((page) => (
          <PageLink key={page[0]} page={page} />
        ))}
      </nav>
      <LogOut />
      <button type="button" class="button" onClick={close}>
        Close
      </button>
    </Dialog>
  );
}

function Finder() {
  const text = useSignal('');
  const at = useSignal(0);
  const wanted = text.value.trim();
  const found = foundFor(wanted, {
    known: useRuns(wanted),
    past: useQuery('history', wanted !== '' && { find: wanted, limit: OF_EACH }).value?.runs ?? [],
    triggers: useQuery('triggers', {}).value?.triggers ?? [],
  });
  const chosen = Math.min(at.value, found.length - 1);
  const open = (to: string): void => {
    close();
    go(to);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined) at.value = Math.max(0, Math.min(found.length - 1, chosen + step));
    else if (event.key === 'Enter' && found[chosen] !== undefined) open(found[chosen].to);
    else return;
    event.preventDefault();
    document.getElementById(`found-${at.value}`)?.scrollIntoView({ block: 'nearest' });
  };
  return (
    <Dialog title="Search" class="finder" onClose={close}>
      <div class="finder-input">
        <Icon name="search" />
        <input
          type="text"
          autocomplete="off"
          spellcheck={false}
          role="combobox"
          // Suggestions come from the list below, not from a native datalist.
          list={undefined}
          aria-label="Search runs, pipelines, triggers, modules, nodes and pages"
          aria-expanded
          aria-controls="found"
          aria-activedescendant={chosen < 0 ? undefined : `found-${chosen}`}
          placeholder="Search runs, pipelines, triggers and nodes"
          value={text.value}
          onInput={(event) => {
            text.value = event.currentTarget.value;
            at.value = 0;
          }}
          onKeyDown={onKeyDown}
        />
        <kbd aria-hidden="true">Esc</kbd>
      </div>
      {found.length === 0 ? <p class="empty-state">No results.</p> : null}
      <ul id="found" role="listbox" aria-label="Results">
        {found.map(({ icon, what, name, to }, index) => (
          <li
            key={to}
            id={`found-${index}`}
            role="option"
            aria-selected={index === chosen}
            onClick={() => open(to)}
          >
            {icon}
            <bdi class="clip">{name}</bdi> <span class="soft small push clip">{what}</span>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

/** Searches runs on the node, because the browser holds only the most recent ones. */
function useRuns(text: string): readonly RunSummaryJson[] {
  const found = useSignal({ text: '', runs: runs.peek() ?? [] });
  useEffect(() => {
    const left = new AbortController();
    if (text === '') found.value = { text, runs: runs.peek() ?? [] };
    else
      void get('runs', { limit: OF_EACH, find: text, findGit: 'true' }, left.signal).then(
        (list) => (found.value = { text, runs: list.runs }),
        () => undefined,
      );
    return () => left.abort();
  }, [text]);
  // Until the response arrives, Enter must not open a run that only matched the previous text.
  return found.value.runs.filter(
    ({ name, shortId }) =>
      found.value.text === text || `${name} ${shortId}`.toLowerCase().includes(text.toLowerCase()),
  );
}

interface Searched {
  readonly known: readonly RunSummaryJson[];
  /** The matches in the history, which include expired runs. */
  readonly past: readonly HistoryRunJson[];
  readonly triggers: readonly TriggerSummaryJson[];
}

function foundFor(text: string, { known, past, triggers }: Searched): Found[] {
  const wanted = text.toLowerCase();
  const hasIt = (name: string): boolean => name.toLowerCase().includes(wanted);
  const open = openRun.value;
  const modules =
    open === undefined || wanted === ''
      ? []
      : open.model
          .matching({ text, state: '' })
          .slice(0, OF_EACH)
          .map((position): Found => {
            const name = open.model.names[position]!;
            const { shortId } = open.table.run;
            const to = `/runs/${shortId}?module=${encodeURIComponent(name)}`;
            const title = open.model.titles[position]!;
            return {
              icon: <Icon name="box" />,
              what: `module in ${runTitle(open.table.run)}`,
              name: title,
              to,
            };
          });
  const runsFound = known.slice(0, OF_EACH).map((run): Found => ({
    icon: <StatusIcon state={statusOf(run)} label="" />,
    what: `run ${run.shortId} · ${when(run.submittedAt, now.value)}`,
    name: runTitle(run),
    to: `/runs/${run.shortId}`,
  }));
  return [
    modules,
    runsFound.slice(0, RUNS_FIRST),
    [...new Set([...known, ...past].map(({ name }) => name))]
      .filter((name) => wanted !== '' && hasIt(name))
      .map((name): Found => ({
        icon: <Icon name="pipeline" />,
        what: 'pipeline',
        name,
        to: pipelinePath(name),
      })),
    triggers
      .filter(({ name }) => wanted !== '' && hasIt(name))
      .map(({ id, name, on }): Found => ({
        icon: <Icon name={on.schedule.length > 0 ? 'calendar' : 'hook'} />,
        what: 'trigger',
        name,
        to: `/triggers?trigger=${encodeURIComponent(id)}`,
      })),
    runsFound.slice(RUNS_FIRST),
    past
      .filter(({ hasDetails }) => !hasDetails)
      .map((run): Found => ({
        icon: <StatusIcon state={run.phase} label="" />,
        what: `expired run ${run.shortId} · ${when(run.submittedAt, now.value)}`,
        name: run.name,
        to: `/runs/${run.runId}`,
      })),
    nodes.value
      .filter(({ name }) => wanted !== '' && hasIt(name))
      .map(({ name }): Found => {
        return {
          icon: <Icon name="nodes" />,
          what: 'node',
          name,
          to: `/machines?machine=${encodeURIComponent(name)}`,
        };
      }),
    pages
      .filter(([, name]) => hasIt(name))
      .map(([to, name, icon]): Found => ({ icon: <Icon name={icon} />, what: 'page', name, to })),
    settings
      .filter(([name]) => wanted !== '' && hasIt(name))
      .map(([name, icon]): Found => ({
        icon: <Icon name={icon} />,
        what: 'settings',
        name,
        to: `/settings?section=${encodeURIComponent(name)}`,
      })),
  ].flatMap((list) => list.slice(0, OF_EACH));
}

const keys = [
  ['/', 'Search runs, pipelines, triggers, modules, nodes and pages'],
  ['?', 'Show keyboard shortcuts'],
  ['Tab', 'Move to the next control'],
  ['← → ↑ ↓', 'Move between the items of a chart or list'],
  ['Enter', 'Open the selected item'],
  ['Esc', 'Close a dialog'],
] as const;

function Keys() {
  return (
    <Dialog title="Keyboard shortcuts" onClose={close}>
      <dl class="keys">
        {keys.map(([key, text]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
      <div class="actions">
        <button type="button" class="button" onClick={close}>
          Close
        </button>
      </div>
    </Dialog>
  );
}
