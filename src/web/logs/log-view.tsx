/**
 * The log viewer. It opens at the end of a module's log, follows new output, and loads more as the
 * user scrolls or searches.
 */
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { Spans } from './log-lines.tsx';
import { LogReader, type LogSource } from './log-reader.ts';
import { highlightMatches } from './log-search.tsx';
import { isErrorLine, linesOf } from './log-text.ts';
import { noteBetween, logPositionOf, type LogBlock } from './log-window.ts';
import { clock } from '../ui/format.ts';
import { isUnmodifiedClick, query, setQuery } from '../route.ts';

/**
 * Within `NEAR_PX` of the bottom, the view follows new output. Within `MORE_PX` of either end, it
 * loads more lines.
 */
const NEAR_PX = 40;
const MORE_PX = 600;
/** Longer lines are truncated to this many characters. */
const LINE_SHOWN = 10_000;

/** The caller must give each source its own key. */
export function LogView({
  source,
  title,
  chosen,
}: {
  source: LogSource;
  title: string;
  /** The position of the line to show, or '' for the end. */
  chosen: string;
}) {
  const reader = useRef(new LogReader(source)).current;
  const box = useRef<HTMLDivElement>(null);
  /**
   * The top visible line and its offset, used to keep the scroll position when earlier lines are
   * inserted.
   */
  const anchor = useRef<{ readonly line: HTMLElement; readonly top: number } | undefined>(
    undefined,
  );
  const text = query('text');
  const { blocks, executions, isWhole, isLive, isOver, isLoading, problem } = reader.view.value;

  useLayoutEffect(() => {
    if (chosen !== '' && reader.has(chosen)) return;
    if (chosen !== '' || reader.view.peek().blocks.length === 0) reader.open(chosen);
  }, [reader, chosen]);
  useEffect(() => () => reader.close(), [reader]);

  const isThere = chosen !== '' && reader.has(chosen);
  useLayoutEffect(() => {
    const { line, top } = anchor.current ?? {};
    if (reader.isAtEnd) box.current!.scrollTop = box.current!.scrollHeight;
    else if (line?.isConnected === true) box.current!.scrollTop = line.offsetTop - top!;
    highlightMatches(box.current!, text);
  }, [reader, blocks, text]);
  useLayoutEffect(() => {
    if (!isThere) return;
    const line = lineAt(box.current!, chosen);
    line?.classList.add('chosen');
    if (line !== null && !isSeen(box.current!, line)) line.scrollIntoView({ block: 'center' });
    return () => line?.classList.remove('chosen');
  }, [chosen, isThere]);

  // The linked line may be dropped from memory later, when the user scrolls away.
  const shownLine = useRef('');
  if (isThere) shownLine.current = chosen;
  const isGone =
    chosen !== '' &&
    shownLine.current !== chosen &&
    !isLoading &&
    (isOver || !isLive) &&
    reader.opened === chosen;

  const onScroll = (): void => {
    // Emptying the view for a jump scrolls it too.
    if (blocks.length === 0) return;
    const { scrollTop, clientHeight, scrollHeight } = box.current!;
    const below = scrollHeight - scrollTop - clientHeight;
    reader.isAtEnd = isLive && below < NEAR_PX;
    const line = firstSeen(box.current!);
    anchor.current = line && { line, top: line.offsetTop - scrollTop };
    if (scrollTop < MORE_PX && !reader.isAtEnd) void reader.earlier();
    if (below < MORE_PX) reader.later();
  };
  const toEnd = (): void => {
    setQuery({ line: '' });
    reader.open('');
  };
  const toStart = (): void => {
    setQuery({ line: '' });
    anchor.current = undefined;
    reader.openStart();
  };
  // The browser would only scroll within the loaded lines.
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Home' && !isWhole) toStart();
    else if (event.key === 'End' && !isLive) toEnd();
    else return;
    event.preventDefault();
  };
  // The notes between attempts are left to the list of steps if this is only a part of the log.
  const noteOf: typeof noteBetween = source.from === undefined ? noteBetween : () => '';
  return (
    <div class="log-view">
      <div
        class="log"
        ref={box}
        onScroll={onScroll}
        onKeyDown={onKeyDown}
        role="region"
        aria-label={`Logs of ${title}`}
        aria-busy={isLoading}
        tabIndex={0}
      >
        {isWhole || blocks.length === 0 ? null : (
          <button type="button" class="log-note" onClick={() => void reader.earlier()}>
            Load earlier lines
          </button>
        )}
        {problem === '' ? null : <p class="log-note error">{problem}</p>}
        {blocks.length > 0 || problem !== '' ? null : (
          <p class="log-note">
            {isLoading ? 'Loading…' : isOver ? 'No output.' : 'No output yet.'}
          </p>
        )}
        {executions.map((execution, at) => (
          <div key={execution.fence}>
            <Note text={noteOf(executions[at - 1], execution)} />
            {blocks.filter((block) => block.fence === execution.fence).map(drawn)}
          </div>
        ))}
        <Note text={noteOf(executions.at(-1), undefined)} />
      </div>
      <div class="log-jumps">
        {isGone && (
          <span class="tag" role="status">
            The linked line is not in this log
          </span>
        )}
        {isWhole || blocks.length === 0 ? null : (
          <button type="button" class="button small" onClick={toStart}>
            Jump to start
          </button>
        )}
        {isLive ? null : (
          <button type="button" class="button small" onClick={toEnd}>
            Jump to end
          </button>
        )}
      </div>
    </div>
  );
}

function Note({ text }: { text: string }) {
  return text === '' ? null : <p class="log-note attempt">{text}</p>;
}

const known = new WeakMap<LogBlock, VNode>();

/** Returns a cached element for an unchanged block, which lets Preact skip diffing its lines. */
function drawn(block: LogBlock): VNode {
  let node = known.get(block);
  if (node === undefined) known.set(block, (node = draw(block)));
  return node;
}

function draw({ fence, lines }: LogBlock): VNode {
  return (
    <ol key={logPositionOf(fence, lines[0]!.offset)}>
      {lines.map(({ offset, text, at }, index) => {
        const [line = []] = linesOf(text.slice(0, LINE_SHOWN));
        const place = logPositionOf(fence, offset);
        return (
          <li key={index} data-place={place} class={isErrorLine(line) ? 'error' : undefined}>
            <a
              href={addressOf(place)}
              onClick={(event) => choose(event, place)}
              tabIndex={-1}
              aria-label="Link to this line"
            />
            {at === undefined ? null : <time dateTime={at}>{clock(at, true)}</time>}
            <span>
              <Spans line={line} />
              {text.length > LINE_SHOWN ? ' …' : ''}
              {'\n'}
            </span>
          </li>
        );
      })}
    </ol>
  );
}

/** Puts the clicked line into the URL without scrolling. */
function choose(event: MouseEvent, place: string): void {
  if (!isUnmodifiedClick(event)) return;
  event.preventDefault();
  setQuery({ line: place });
}

function addressOf(place: string): string {
  const url = new URL(location.href);
  url.searchParams.set('line', place);
  return url.search;
}

function lineAt(box: HTMLElement, place: string): HTMLElement | null {
  return box.querySelector(`[data-place="${CSS.escape(place)}"]`);
}

function isSeen(box: HTMLElement, { offsetTop, offsetHeight }: HTMLElement): boolean {
  const { scrollTop, clientHeight } = box;
  return offsetTop >= scrollTop && offsetTop + offsetHeight <= scrollTop + clientHeight;
}

function firstSeen(box: HTMLElement): HTMLElement | undefined {
  const { left, top } = box.getBoundingClientRect();
  const found = document
    .elementsFromPoint(left + box.clientWidth / 2, top + 12)
    .map((element) => element.closest('[data-place]'))
    .find((element) => element !== null);
  return found as HTMLElement | undefined;
}
