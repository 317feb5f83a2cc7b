/**
 * A virtualised table. It renders only the visible rows, so it stays fast with a hundred thousand
 * rows.
 */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

const ROW_PX = 30;
const BEYOND_VIEW = 8;

export function VirtualList({
  label,
  columns,
  count,
  class: look = '',
  seen,
  children,
}: {
  label: string;
  /** Column names for screen readers. */
  columns: readonly string[];
  count: number;
  class?: string;
  /** Called with the index just past the last rendered row. */
  seen?: (last: number) => void;
  /**
   * Renders the row at `index` as a keyed `tr`. Its `aria-rowindex` must be `index + 2`, because
   * the header is row 1.
   */
  children: (index: number) => ComponentChildren;
}) {
  const frame = useRef<HTMLDivElement>(null);
  const view = useRef(signal({ top: 0, height: 600 })).current;
  useEffect(() => {
    const element = frame.current!;
    const look = (): void => {
      view.value = { top: element.scrollTop, height: element.clientHeight };
    };
    const observer = new ResizeObserver(look);
    observer.observe(element);
    element.addEventListener('scroll', look, { passive: true });
    return () => observer.disconnect();
  }, [view]);
  const { top, height } = view.value;
  const first = Math.max(0, Math.floor(top / ROW_PX) - BEYOND_VIEW);
  const last = Math.min(count, Math.ceil((top + height) / ROW_PX) + BEYOND_VIEW);
  useEffect(() => seen?.(last), [last, count]);
  return (
    <div class={`list ${look}`} ref={frame} role="region" aria-label={label} tabIndex={0}>
      <table aria-rowcount={count + 1} style={{ height: `${count * ROW_PX}px` }}>
        <thead class="hidden">
          <tr>
            {columns.map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody style={{ transform: `translateY(${first * ROW_PX}px)` }}>
          {Array.from({ length: Math.max(0, last - first) }, (_, offset) =>
            children(first + offset),
          )}
        </tbody>
      </table>
    </div>
  );
}
