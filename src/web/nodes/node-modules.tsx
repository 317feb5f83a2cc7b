/**
 * The modules running on a node: one square per module and per free slot, followed by a list of
 * names.
 */
import { useQuery } from '../api/use-query.ts';
import { now } from '../api/cluster.ts';
import type { ClusterNode } from './node-heading.tsx';
import { Link } from '../ui/components.tsx';
import { ago, amount, grouped } from '../ui/format.ts';

const MODULES_SHOWN = 8;
const SQUARES_SHOWN = 96;

/**
 * Shows the modules that are running on a node.
 * @param chosen The short ID of the run whose modules are highlighted, or '' for none.
 */
export function NodeModules({
  node: { nodeId, capabilities, slotsUsed },
  everyMs,
  chosen,
}: {
  node: ClusterNode;
  everyMs: number;
  chosen: string;
}) {
  const work = useQuery('work', [nodeId], everyMs);
  if (work === undefined) return null;
  const isLit = ({ shortId }: { shortId: string }): boolean => shortId === chosen;
  // Put the highlighted modules first. The sort is stable, so the modules otherwise stay ordered
  // from longest-running to newest.
  const modules = work.modules.toSorted((a, b) => Number(isLit(b)) - Number(isLit(a)));
  const lit = modules.filter(isLit).length;
  const free = Math.max(0, Math.floor(capabilities.slots - slotsUsed));
  const squares = [
    ...modules.map((one) => (isLit(one) ? 'lit' : 'taken')),
    ...Array(free).fill(''),
  ];
  return (
    <div class={chosen === '' ? 'work' : 'work choosing'}>
      <div class="slots" aria-hidden="true">
        {squares.slice(0, SQUARES_SHOWN).map((look, at) => (
          <i key={at} class={look} />
        ))}
      </div>
      {chosen === '' || lit === 0 ? null : (
        <p class="lit">{amount(lit, 'module')} of the selected run</p>
      )}
      {work.count === 0 ? <p class="soft">No running modules.</p> : null}
      <ul aria-label="Running modules" hidden={work.count === 0}>
        {modules.slice(0, MODULES_SHOWN).map((one) => (
          <li key={`${one.runId} ${one.module}`} class={isLit(one) ? 'lit' : ''}>
            <Link to={`/runs/${one.shortId}?module=${encodeURIComponent(one.module)}`}>
              {one.run} / {one.title ?? one.module}
            </Link>{' '}
            <span class="soft">started {ago(one.startedAt, now.value)}</span>
          </li>
        ))}
        {work.count > MODULES_SHOWN ? (
          <li class="soft">and {grouped(work.count - MODULES_SHOWN)} more</li>
        ) : null}
      </ul>
    </div>
  );
}
