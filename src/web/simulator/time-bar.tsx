/** The simulator's playback controls: play, pause, speed and a seek bar. */
import { shortDuration } from '../../core/text/duration.ts';
import { speeds, type Player } from './player.ts';

/** The seek bar always covers at least this much simulated time. */
const LENGTH_MS_MIN = 20_000;

const marked: ReadonlySet<string> = new Set(['fault', 'heal', 'leader']);

export function TimeBar({ player }: { player: Player }) {
  const { view, isPlaying, speed, happened } = player;
  const nowMs = view.value?.nowMs ?? 0;
  const lengthMs = Math.max(LENGTH_MS_MIN, player.endMs);
  const marks = happened.value.filter(({ kind }) => marked.has(kind));
  const at = speeds.indexOf(speed.value as (typeof speeds)[number]);
  const change = (by: number) => () => (speed.value = speeds[at + by] ?? speed.value);
  return (
    <div class="playback" role="group" aria-label="Playback">
      <button
        type="button"
        class="button primary"
        disabled={view.value?.violation !== undefined}
        onClick={() => (isPlaying.value = !isPlaying.value)}
      >
        {isPlaying.value ? 'Pause' : 'Play'}
      </button>
      <button type="button" class="button" disabled={at === 0} onClick={change(-1)}>
        Slower
      </button>
      <output aria-label="Speed">{speed.value} ×</output>
      <button type="button" class="button" disabled={at === speeds.length - 1} onClick={change(1)}>
        Faster
      </button>
      <div class="track">
        <svg viewBox="0 0 1000 10" preserveAspectRatio="none" aria-hidden="true">
          <rect class="played" width={(1000 * player.endMs) / lengthMs} height="10" />
          {marks.map(({ atMs, kind }) => (
            <rect
              key={`${kind} ${atMs}`}
              class={kind}
              x={(1000 * atMs) / lengthMs}
              width="3"
              height="10"
            />
          ))}
        </svg>
        <input
          type="range"
          aria-label="Timeline"
          aria-valuetext={shortDuration(nowMs)}
          min="0"
          max={lengthMs}
          step="100"
          value={nowMs}
          onInput={({ currentTarget }) => {
            isPlaying.value = false;
            void player.goTo(Number(currentTarget.value));
          }}
        />
      </div>
      <output aria-label="Current time">{(nowMs / 1000).toFixed(1)} s</output>
    </div>
  );
}
