/** The simulator's event list, newest first. Clicking an event's time rewinds to it. */
import type { Player } from './player.ts';

const SHOWN_MAX = 60;

export function EventList({ player }: { player: Player }) {
  const nowMs = player.view.value!.nowMs;
  const shown = player.happened.value.filter(({ atMs }) => atMs <= nowMs).slice(-SHOWN_MAX);
  return (
    <section class="card happened" aria-labelledby="happened">
      <header class="card-head">
        <h2 id="happened">Events</h2>
      </header>
      <ol class="list">
        {shown.toReversed().map((one) => (
          <li key={one}>
            <button type="button" class="link" onClick={() => void player.goTo(one.atMs)}>
              {(one.atMs / 1000).toFixed(1)} s
            </button>
            <span>{one.text}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}
