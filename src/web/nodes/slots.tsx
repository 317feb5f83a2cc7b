/** Draws used and free slots: one mark per slot, or a bar if there are many. */
import { grouped } from '../../core/text/count.ts';

const MARKS_MAX = 16;

export function Slots({ used, total }: { used: number; total: number }) {
  return (
    <span class="row">
      {total > MARKS_MAX ? (
        <Meter share={used / total} tone="run" />
      ) : (
        <svg class="slots" width={Math.max(0, total * 7 - 2)} height="14" aria-hidden="true">
          {Array.from({ length: total }, (_, at) => (
            <rect
              key={at}
              class={at < used ? 'run' : 'idle'}
              x={at * 7}
              width="5"
              height="14"
              rx="2"
            />
          ))}
        </svg>
      )}
      {Math.round(used * 100) / 100} of {grouped(total)}
    </span>
  );
}

export function Meter({ share, tone }: { share: number; tone: 'run' | 'plain' }) {
  return (
    <svg class="bar short" aria-hidden="true">
      <rect class={tone} y="-2" width={`${100 * Math.min(1, Math.max(0, share))}%`} height="10" />
    </svg>
  );
}
