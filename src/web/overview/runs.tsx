/** The Runs page: the recent history of each pipeline and a searchable list of all runs. */
import { finishedCount } from '../../core/lib/module-counts.ts';
import { useEffect, useMemo } from 'preact/hooks';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { now } from '../api/cluster.ts';
import { VirtualList } from '../ui/virtual-list.tsx';
import { Badge, Link, stateOfRun } from '../ui/components.tsx';
import { Pipelines } from './pipelines.tsx';
import { query, setQuery } from '../route.ts';
import { periods, watchRuns, type FoundRuns, type RunFilter } from './run-pages.ts';
import { ago, amount, duration, grouped } from '../ui/format.ts';

const phases = ['running', 'queued', 'paused', 'failed', 'succeeded', 'cancelled'] as const;
const columns = ['run', 'state', 'modules', 'duration', 'submitted'];
/** The next page is loaded when the view is within this many rows of the end. */
const AHEAD = 30;

export function Runs() {
  const filter: RunFilter = {
    find: query('find'),
    name: query('name'),
    phase: query('phase'),
    since: query('since'),
  };
  const pages = useMemo(() => watchRuns(filter), Object.values(filter));
  useEffect(() => () => pages.end(), [pages]);
  const found = pages.found.value;
  return (
    <main>
      <h1>Runs</h1>
      <Pipelines chosen={filter.name} />
      <Filters filter={filter} found={found} />
      {found === undefined ? (
        <p aria-busy="true" />
      ) : found.count === 0 ? (
        <p class="soft">No matching runs.</p>
      ) : (
        <VirtualList
          label="Runs"
          class="of-runs"
          columns={columns}
          count={found.rows.length}
          seen={(last) => {
            if (last + AHEAD > found.rows.length) pages.more();
          }}
        >
          {(index) => <Row key={found.rows[index]!.runId} run={found.rows[index]!} index={index} />}
        </VirtualList>
      )}
    </main>
  );
}

function Filters({ filter, found }: { filter: RunFilter; found: FoundRuns | undefined }) {
  const { find, name, phase, since } = filter;
  return (
    <div class="filters" role="group" aria-label="Run filters">
      {name === '' ? null : (
        <button
          type="button"
          class="step"
          aria-pressed
          onClick={() => setQuery({ name: '' }, true)}
        >
          {name} <span aria-hidden="true">✕</span>
        </button>
      )}
      {phases
        .filter((one) => (found?.phases[one] ?? 0) > 0 || one === phase)
        .map((one) => (
          <button
            key={one}
            type="button"
            aria-pressed={phase === one}
            onClick={() => setQuery({ phase: phase === one ? '' : one }, true)}
          >
            <Badge state={stateOfRun({ phase: one })} count={found?.phases[one] ?? 0} />
          </button>
        ))}
      <input
        type="search"
        aria-label="Search runs by name or ID"
        placeholder="Search runs"
        value={find}
        onInput={(event) => setQuery({ find: event.currentTarget.value.trimStart() })}
      />
      <select
        aria-label="Time range"
        value={since}
        onChange={(event) => setQuery({ since: event.currentTarget.value }, true)}
      >
        <option value="">Any time</option>
        {Object.entries(periods).map(([word, [text]]) => (
          <option key={word} value={word}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}

function Row({ run, index }: { run: RunSummaryJson; index: number }) {
  const { shortId, name, modules, submittedAt, finishedAt } = run;
  const end = finishedAt === null ? now.value : Date.parse(finishedAt);
  const done = finishedCount(modules);
  return (
    <tr aria-rowindex={index + 2}>
      <td>
        <Link to={`/runs/${shortId}`}>
          {name} <code>{shortId}</code>
        </Link>
      </td>
      <td>
        <Badge state={stateOfRun(run)} />
      </td>
      <td class="number">
        <span class="hidden">done </span>
        {done === modules.total
          ? amount(done, 'module')
          : `${grouped(done)} of ${grouped(modules.total)}`}
      </td>
      <td class="number">{duration(Math.max(0, end - Date.parse(submittedAt ?? '')))}</td>
      <td class="number">{ago(submittedAt, now.value)}</td>
    </tr>
  );
}
