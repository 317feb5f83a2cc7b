/**
 * The resource usage of a node: reserved slots, and sparklines of load, memory and disk over the
 * last ten minutes.
 */
import type { ComponentChildren } from 'preact';
import { useQuery } from '../api/use-query.ts';
import type { ClusterNode } from './node-heading.tsx';
import { linePath, rangeOf } from '../ui/sparkline.ts';
import { amount, bytes } from '../ui/format.ts';

const HISTORY_MS = 5000;

export function NodeUsage({ node, everyMs }: { node: ClusterNode; everyMs: number }) {
  const { nodeId, slotsUsed, load, capabilities, memoryUsed, diskFree, diskTotal = 0 } = node;
  const history = useQuery('history', [nodeId], Math.max(HISTORY_MS, everyMs));
  const { slots, memory } = capabilities;
  const shares = (
    values: readonly (number | null)[] | undefined,
    shareOf: (value: number) => number,
  ): readonly (number | null)[] =>
    (values ?? []).map((value) => (value === null ? null : shareOf(value)));
  return (
    <dl>
      {slots === 0 ? null : (
        <Row what="Reserved">
          <meter aria-label="Reserved" value={Math.min(1, slotsUsed / slots)} />
          {slotsUsed} of {amount(slots, 'slot')}
        </Row>
      )}
      <Row what="Load">
        <Line what="Load" shares={shares(history?.load, (value) => value)} />
        {Math.round(load * 100)} %
      </Row>
      {memoryUsed === undefined ? null : (
        <Row what="Memory">
          <Line what="Memory" shares={shares(history?.memoryUsed, (value) => value / memory)} />
          {bytes(memoryUsed)} of {bytes(memory)}
        </Row>
      )}
      {diskFree === undefined ? null : (
        <Row what="Disk">
          <Line what="Disk" shares={shares(history?.diskFree, (value) => 1 - value / diskTotal)} />
          {bytes(diskFree)} free
        </Row>
      )}
    </dl>
  );
}

function Row({ what, children }: { what: string; children: ComponentChildren }) {
  return (
    <div>
      <dt>{what}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** A sparkline. The full height is 100 %, or the highest sample if the load exceeded that. */
function Line({ what, shares }: { what: string; shares: readonly (number | null)[] }) {
  const range = rangeOf(shares);
  const top = Math.max(1, ...shares.map((share) => share ?? 0));
  return (
    <svg
      class="past-line"
      role="img"
      aria-label={`${what} in the last ten minutes${range === '' ? '' : `: ${range}`}`}
      viewBox={`0 0 ${Math.max(1, shares.length - 1)} 1`}
      preserveAspectRatio="none"
    >
      <title>{range}</title>
      <path d={linePath(shares.map((share) => (share === null ? null : share / top)))} />
    </svg>
  );
}
