/** The modules that are running on a node. Those of the run selected by `?run=` come first. */
import { useEffect } from 'preact/hooks';
import { grouped } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import { now } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { query } from '../route.ts';
import { Link } from '../ui/components.tsx';
import { StatusIcon } from '../ui/icon.tsx';
import { runTitle } from '../../core/text/run-title.ts';
import { health } from '../shell/health-store.ts';

const MODULES_SHOWN = 8;
const POLL_MS = 2000;

/** @param onChange Called when the number of modules changes, so that other figures can follow. */
export function NodeModules({ nodeId, onChange }: { nodeId: string; onChange: () => void }) {
  const work = useQuery('nodes/{node}/modules', { node: nodeId }, { everyMs: POLL_MS }).value;
  useEffect(() => {
    if (work !== undefined) onChange();
  }, [work?.count]);
  if (work === undefined || work.count === 0)
    return <p class="card-body muted">{work ? 'No modules are running.' : 'Loading…'}</p>;
  const isSelected = ({ shortId }: { shortId: string }): boolean => shortId === query('run');
  const shown = work.modules
    .toSorted((a, b) => Number(isSelected(b)) - Number(isSelected(a)))
    .slice(0, MODULES_SHOWN);
  return (
    <ul class="list node-modules" aria-label="Running modules">
      {shown.map((one) => (
        <li key={`${one.runId} ${one.module}`} class={isSelected(one) ? 'selected' : ''}>
          <StatusIcon state="running" />
          <Link
            class="grow clip"
            to={`/runs/${one.shortId}?module=${encodeURIComponent(one.module)}`}
          >
            {one.title ?? one.module}
          </Link>
          <span class="muted small clip">
            <bdi>{runTitle({ name: one.run, command: one.command })}</bdi> {one.shortId}
          </span>
          <span class="muted small num">
            {!health.value.isStale &&
              shortDuration(
                Math.max(1, Math.floor((now.value - Date.parse(one.startedAt!)) / 1000)) * 1000,
              )}
          </span>
        </li>
      ))}
      {work.count > shown.length ? (
        <li class="muted">and {grouped(work.count - shown.length)} more</li>
      ) : null}
    </ul>
  );
}
