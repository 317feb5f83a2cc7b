/**
 * The global search dialog for pages, runs, nodes and the open run's modules, and the keyboard
 * shortcuts dialog.
 */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { RunListJson } from '../../io/http/views/run-lists.ts';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { apiFetch } from '../api/api.ts';
import { nodes, runs } from '../api/cluster.ts';
import { overlay } from './keys.ts';
import { pages } from '../pages.ts';
import { go } from '../route.ts';
import { openRun } from '../run/run-store.ts';

const OF_EACH = 8;

interface Found {
  readonly what: string;
  readonly name: string;
  readonly to: string;
}

export function Overlay() {
  return overlay.value === 'keys' ? <Keys /> : <Finder />;
}

/** A modal dialog, which keeps the keyboard focus until it is closed. */
function Dialog({ label, children }: { label: string; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current!.showModal(), []);
  return (
    <dialog
      ref={dialog}
      class="overlay"
      aria-label={label}
      onClose={() => (overlay.value = '')}
      onClick={(event) => {
        // A click on the backdrop has the dialog itself as its target.
        if (event.target === event.currentTarget) event.currentTarget.close();
      }}
    >
      {children}
    </dialog>
  );
}

function Finder() {
  const text = useSignal('');
  const at = useSignal(0);
  const found = foundFor(text.value.trim(), useRuns(text.value.trim()));
  const chosen = Math.min(at.value, found.length - 1);
  const open = (to: string): void => {
    overlay.value = '';
    go(to);
    scrollTo(0, 0);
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
    <Dialog label="Search">
      <input
        type="search"
        role="combobox"
        // Suggestions come from the list below, not from a native datalist.
        list={undefined}
        aria-label="Search runs, modules, nodes and pages by name"
        aria-expanded
        aria-controls="found"
        aria-activedescendant={`found-${chosen}`}
        placeholder="Search runs, modules, nodes and pages"
        value={text.value}
        onInput={(event) => {
          text.value = event.currentTarget.value;
          at.value = 0;
        }}
        onKeyDown={onKeyDown}
      />
      {found.length === 0 ? <p class="soft">No results.</p> : null}
      <ul id="found" role="listbox" aria-label="Results">
        {found.map(({ what, name, to }, index) => (
          <li
            key={to}
            id={`found-${index}`}
            role="option"
            aria-selected={index === chosen}
            onClick={() => open(to)}
          >
            {name} <span class="soft">{what}</span>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

/** Searches runs on the node, because the browser holds only the most recent ones. */
function useRuns(text: string): readonly RunSummaryJson[] {
  const found = useSignal<readonly RunSummaryJson[]>([]);
  useEffect(() => {
    const left = new AbortController();
    if (text === '') found.value = runs.peek() ?? [];
    else
      void apiFetch(`runs?limit=${OF_EACH}&find=${encodeURIComponent(text)}`, {
        signal: left.signal,
      })
        .then((response) => response.json() as Promise<RunListJson>)
        .then(
          (list) => (found.value = list.runs),
          () => undefined,
        );
    return () => left.abort();
  }, [text]);
  return found.value;
}

function foundFor(text: string, known: readonly RunSummaryJson[]): Found[] {
  const wanted = text.toLowerCase();
  const hasIt = (name: string): boolean => name.toLowerCase().includes(wanted);
  const open = openRun.value;
  const modules =
    open === undefined || wanted === ''
      ? []
      : open.model.matching({ text, state: '' }).map((position): Found => {
          const name = open.model.names[position]!;
          const { shortId } = open.table.run;
          const to = `/runs/${shortId}?module=${encodeURIComponent(name)}`;
          const title = open.model.titles[position]!;
          return { what: `module in ${open.table.run.name}`, name: title, to };
        });
  return [
    modules,
    known.map(({ name, shortId }): Found => ({
      what: `run ${shortId}`,
      name,
      to: `/runs/${shortId}`,
    })),
    nodes.value
      .filter(({ name }) => wanted !== '' && hasIt(name))
      .map(({ name }): Found => {
        return { what: 'node', name, to: `/machines?machine=${encodeURIComponent(name)}` };
      }),
    pages
      .filter(([, name]) => hasIt(name))
      .map(([to, name]): Found => ({ what: 'page', name, to })),
  ].flatMap((list) => list.slice(0, OF_EACH));
}

const keys = [
  ['/', 'Search runs, modules, nodes and pages'],
  ['?', 'Show keyboard shortcuts'],
  ['Tab', 'Move to the next control'],
  ['← → ↑ ↓', 'Move between modules in a chart, or between the recent runs of a pipeline'],
  ['Enter', 'Open the selected item'],
  ['Esc', 'Close this dialog'],
] as const;

function Keys() {
  return (
    <Dialog label="Keyboard shortcuts">
      <h2>Keyboard shortcuts</h2>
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
      <form method="dialog">
        <button type="submit">Close</button>
      </form>
    </Dialog>
  );
}
