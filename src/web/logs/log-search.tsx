/**
 * The log search box. The search runs on the node, because the browser holds only part of the log.
 */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { LogHitsJson } from '../../io/http/views/events.ts';
import type { LogReader } from './log-reader.ts';
import { query, setQuery } from '../route.ts';
import { amount, grouped } from '../ui/format.ts';

/** Debounce delay between the last keystroke and the search request. */
const TYPING_MS = 250;

export function LogSearch({ reader }: { reader: LogReader }) {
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
        const hits = await reader.find(text, wanted.signal);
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
  }, [reader, text]);
  const { count = 0, lines = 0, places = [] } = found.value ?? {};
  const at = places.indexOf(line);
  const go = (step: number): void => {
    if (places.length > 0) setQuery({ line: places[(at + step + places.length) % places.length]! });
  };
  return (
    <search class="log-search">
      <input
        type="search"
        aria-label="Search the log"
        placeholder="Search the log"
        value={text}
        onInput={({ currentTarget }) => setQuery({ text: currentTarget.value })}
        onKeyDown={(event) => {
          if (event.key === 'Enter') go(event.shiftKey ? 1 : -1);
        }}
      />
      {text === '' ? null : (
        <>
          <button
            type="button"
            aria-label="Previous match"
            disabled={lines < 2}
            onClick={() => go(-1)}
          >
            ↑
          </button>
          <button type="button" aria-label="Next match" disabled={lines < 2} onClick={() => go(1)}>
            ↓
          </button>
          <span class="soft" role="status">
            {problem.value !== ''
              ? problem.value
              : found.value === undefined
                ? 'Searching…'
                : `${amount(count, 'match', 'matches')}${lines > 1 ? ` in ${grouped(lines)} lines` : ''}${at === -1 || lines < 2 ? '' : ` (${grouped(lines - places.length + at + 1)} of ${grouped(lines)})`}`}
          </span>
        </>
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
    if (text.length !== node.nodeValue!.length) continue;
    for (let at = text.indexOf(small); at !== -1; at = text.indexOf(small, at + small.length)) {
      const range = new Range();
      range.setStart(node, at);
      range.setEnd(node, at + small.length);
      ranges.push(range);
    }
  }
  CSS.highlights.set('found', new Highlight(...ranges));
}
