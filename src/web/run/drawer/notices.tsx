/** What the drawer says about a module that has not finished: why it waits, or how far it is. */
import { roughDuration } from '../../../core/text/duration.ts';
import { useQuery } from '../../api/use-query.ts';
import { InlineCodeText } from '../../ui/components.tsx';

const WHY_EVERY_MS = 3000;
const PROGRESS_EVERY_MS = 1000;

export function WaitingReason({ run, module }: { run: string; module: string }) {
  const known = useQuery(
    'runs/{run}/modules/{module}/explain',
    { run, module },
    { everyMs: WHY_EVERY_MS },
  ).value;
  if (known === undefined) return null;
  return (
    <div class="drawer-notice idle">
      <h3>Why this module is waiting</h3>
      <p>
        <InlineCodeText text={known.summary} />
      </p>
      {known.nodes.map(({ node, text }) => (
        <p key={node}>
          <b>{node}</b>: <InlineCodeText text={text} />
        </p>
      ))}
    </div>
  );
}

export function Progress({ run, module }: { run: string; module: string }) {
  const progress = useQuery('runs/{run}/progress', { run }, { everyMs: PROGRESS_EVERY_MS }).value;
  const own = progress?.modules.find((each) => each.module === module);
  if (own === undefined || (own.fraction === null && own.message === '')) return null;
  const percent = own.fraction === null ? '' : `${Math.round(own.fraction * 100)}%`;
  const left = (own.etaMs ?? 0) < 1000 ? '' : `about ${roughDuration(own.etaMs!)} left`;
  return (
    <div class="stack tight">
      <div class="row">
        <bdi class="grow clip">{own.message}</bdi>
        <span class="num muted small">{[percent, left].filter(Boolean).join(' · ')}</span>
      </div>
      {percent === '' ? null : (
        <svg class="bar" role="img" aria-label={`Progress: ${percent}`}>
          <rect class="run" y="-2" width={percent} height="10" />
        </svg>
      )}
    </div>
  );
}
