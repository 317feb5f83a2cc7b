/**
 * The log search box. The search runs on the node, because the browser holds only part of the log.
 */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { grouped, groupedCount } from '../../core/text/count.ts';
import type { LogHitsJson } from '../../http/views/events.ts';
import { get } from '../api/api.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { type LogSource } from './log-reader.ts';
import { query, setQuery } from '../route.ts';

/** Debounce delay between the last keystroke and the search request. */
const TYPING_MS = 250;

export function LogSearch({ source: { run, module, service } }: { source: LogSource }) {
  const text = query('text');
  const line = query('line');
  const found = useSignal<LogHitsJson | undefined>(undefined);
  const problem = useSignal('');
  useEffect(() => {
    found.value = undefined;
    problem.value = '';
    if (text === '') return;
    const wanted = new AbortController();
    const look = async (): Promise<void> => {
      try {
        const fields = { run, module, service: service || undefined, text };
        const hits = await get('runs/{run}/modules/{module}/log/hits', fields, wanted.signal);
        found.value = hits;
        const last = hits.places.at(-1);
        if (last !== undefined && !hits.places.includes(query('line'))) setQuery({ line: last });
      } catch (error) {
        if (!wanted.signal.aborted)
          problem.value = error instanceof Error ? error.message : String(error);
      }
    };
    const timer = setTimeout(() => void look(), TYPING_MS);
    return () => {
      clearTimeout(timer);
      wanted.abort();
    };
  }, [run, module, service, text]);
  const { count = 0, lines = 0, places = [] } = found.value ?? {};
  const at = places.indexOf(line);
  const go = (step: number): void => {
    if (places.length > 0) setQuery({ line: places[(at + step + places.length) % places.length]! });
  };
  const status = (): string => {
    if (problem.value !== '') return problem.value;
    if (found.value === undefined) return 'Searching…';
    const matches = groupedCount(count, 'match', 'matches');
    if (lines < 2) return matches;
    const current = grouped(lines - places.length + at + 1);
    return `${matches} in ${grouped(lines)} lines${at === -1 ? '' : ` (${current} of ${grouped(lines)})`}`;
  };
  return (
    <search class="log-search">
      <label class="field small">
        <Icon name="search" />
        <input
          type="search"
          aria-label="Search the log"
          placeholder="Search"
          value={text}
          onInput={({ currentTarget }) => setQuery({ text: currentTarget.value })}
          onKeyDown={(event) => {
            if (event.key === 'Enter') go(event.shiftKey ? 1 : -1);
          }}
        />
      </label>
      {text === '' ? null : (
        <div class="log-matches">
          <span class="muted small" role="status">
            {status()}
          </span>
          <Button
            class="square quiet small"
            icon="up"
            label="Previous match"
            disabled={lines < 2}
            onClick={() => go(-1)}
          />
          <Button
            class="square quiet small"
            icon="down"
            label="Next match"
            disabled={lines < 2}
            onClick={() => go(1)}
          />
        </div>
      )}
    </search>
  );
}

/**
 * Highlights matches if the browser supports the CSS Custom Highlight API. Navigating between
 * matching lines works without it.
 */
export function highlightMatches(box: HTMLElement, wanted: string): void {
  if (!('highlights' in CSS)) return;
  CSS.highlights.delete('found');
  if (wanted === '') return;
  const ranges: Range[] = [];
  const texts = document.createTreeWalker(box, NodeFilter.SHOW_TEXT);
  const small = wanted.toLowerCase();
  for (let node = texts.nextNode(); node !== null; node = texts.nextNode()) {
    const text = node.nodeValue!.toLowerCase();
    if (node.parentElement?.tagName === 'TIME' || text.length !== node.nodeValue!.length) continue;
    for (let at = text.indexOf(small); at !== -1; at = text.indexOf(small, at + small.length)) {
      const range = new Range();
      range.setStart(node, at);
      range.setEnd(node, at + small.length);
      ranges.push(range);
    }
  }
  CSS.highlights.set('found', new Highlight(...ranges));
}
