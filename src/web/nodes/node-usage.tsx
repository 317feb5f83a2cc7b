/** Charts of a node's load, memory and disk over the last ten minutes. */
import { shortSize } from '../../core/text/size.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { areaPath, linePath, rangeOf } from '../ui/sparkline.ts';

const HISTORY_MS = 5000;

type Samples = readonly (number | null)[];

export function NodeUsage({ node }: { node: NodeJson }) {
  const { nodeId, load, capabilities, memoryUsed, diskFree, diskTotal = 0 } = node;
  const history = useQuery('nodes/{node}/history', { node: nodeId }, { everyMs: HISTORY_MS }).value;
  const { memory } = capabilities;
  return (
    <div class="usage">
      <Chart
        name="Load average"
        value={`${load.toFixed(2)} per core`}
        shares={history?.load ?? []}
      />
      {memoryUsed === undefined ? null : (
        <Chart
          name="Memory"
          value={usedOf(memoryUsed, memory)}
          shares={scaled(history?.memoryUsed ?? [], (used) => used / memory)}
        />
      )}
      {diskFree === undefined || diskTotal === 0 ? null : (
        <Chart
          name="Disk"
          value={`${shortSize(diskFree)} free`}
          shares={scaled(history?.diskFree ?? [], (free) => 1 - free / diskTotal)}
        />
      )}
    </div>
  );
}

/** Formats a share such as `19 of 32 GB`. A common unit appears only once. */
function usedOf(used: number, total: number): string {
  // A node may offer only a part of its host's memory, but reports the use of the whole host.
  if (used > total) return `${shortSize(used)} on the host`;
  return `${shortSize(used)} of ${shortSize(total)}`.replace(/ (\w+)( of .+ \1)$/, '$2');
}

function scaled(samples: Samples, scale: (sample: number) => number): Samples {
  return samples.map((sample) => (sample === null ? null : scale(sample)));
}

/** The full height is 100 %, or the highest sample if the load exceeded that. */
function Chart({ name, value, shares }: { name: string; value: string; shares: Samples }) {
  const range = rangeOf(shares);
  const top = Math.max(1, ...shares.map((share) => share ?? 0));
  // The chart of a node that joined recently starts at its first sample.
  const first = Math.max(
    0,
    shares.findIndex((share) => share !== null),
  );
  const known = scaled(shares.slice(first), (share) => share / top);
  // A single sample is drawn as a level line, because a dot in the corner is easy to miss.
  const heights = known.length === 1 ? [...known, ...known] : known;
  return (
    <div>
      <p class="row small">
        <span class="muted">{name}</span>
        <b class="push">{value}</b>
      </p>
      <svg
        class="chart run"
        height="36"
        role="img"
        aria-label={`${name} in the last ten minutes${range === '' ? '' : `: ${range}`}`}
        viewBox={`0 0 ${Math.max(1, heights.length - 1)} 1`}
        preserveAspectRatio="none"
      >
        <title>Last ten minutes: {range}</title>
        <path class="area" d={areaPath(heights)} />
        <path class="curve" d={linePath(heights)} />
      </svg>
    </div>
  );
}
