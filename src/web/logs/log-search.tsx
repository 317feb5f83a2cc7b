/**
 * The log search box. The search runs on the node, because the browser holds only part of the log.
 */
import { useRef } from 'preact/hooks';
import { grouped, groupedCount } from '../../core/text/count.ts';
import type { LogHitsJson } from '../../http/views/events.ts';
import { get } from '../api/api.ts';
import { useLoaded } from '../api/use-query.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { type LogSource } from './log-reader.ts';
import { query, setQuery } from '../route.ts';

/** Debounce delay between the last keystroke and the search request. */
const TYPING_MS = 250;

/** A growing log is searched again after this long, or after ten times as long as a search takes. */
const AGAIN_MS = 1500;
const REST_FACTOR = 10;

export function LogSearch({ source, isRunning }: { source: LogSource; isRunning: boolean }) {
  const { run, module, service } = source;
  const text = query('text');
  const line = query('line');
  /** Whether the user has typed a search that has not led to a line yet. A link keeps its own line. */
  const isNew = useRef(false);
  const search = async (left: AbortSignal, previous: LogHitsJson | undefined) => {
    if (previous === undefined) await new Promise((resolve) => setTimeout(resolve, TYPING_MS));
    if (text === '' || left.aborted) return undefined;
    const fields = { run, module, service: service || undefined, text };
    const hits = await get('runs/{run}/modules/{module}/log/hits', fields, left);
    const last = hits.places.at(-1);
    if (last === undefined || left.aborted) return hits;
    const isFirstHit = query('line') === '' && (previous?.count ?? 0) === 0;
    if (isFirstHit || (isNew.current && !hits.places.includes(query('line'))))
      setQuery({ line: last });
    isNew.current = false;
    return hits;
  };
  const { value: found, error } = useLoaded(search, {
    key: JSON.stringify([run, module, service, text]),
    everyMs: isRunning && text !== '' ? AGAIN_MS : 0,
    restFactor: REST_FACTOR,
  });
  const { count = 0, lines = 0, places = [] } = found ?? {};
  const at = places.indexOf(line);
  const go = (step: number): void => {
    if (places.length > 0)
      setQuery({ line: places.at(at === -1 ? Math.min(step, 0) : (at + step) % places.length)! });
  };
  const status = (): string => {
    if (error !== '') return error;
    if (found === undefined) return 'Searching…';
    const matches = groupedCount(count, 'match', 'matches');
    if (lines < 2) return matches;
    const current = grouped(lines - places.length + at + 1);
    const reach =
      lines > places.length ? `. The arrows reach only the last ${grouped(places.length)}` : '';
    return `${matches} in ${grouped(lines)} lines${at === -1 ? '' : ` (${current} of ${grouped(lines)})`}${reach}`;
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
          onInput={({ currentTarget }) => {
            isNew.current = true;
            setQuery({ text: currentTarget.value });
          }}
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
