/**
 * The "Needs attention" section of the overview. It lists problems, each with an action that
 * addresses it.
 */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { useQuery } from '../api/use-query.ts';
import { nodes, now, runs, status } from '../api/cluster.ts';
import { isOnline } from '../nodes/node-heading.tsx';
import { Link } from '../ui/components.tsx';
import { go } from '../route.ts';
import { amount, bytes, duration, grouped } from '../ui/format.ts';
import { write } from '../api/writes.tsx';

const WAITS_EVERY_MS = 5000;
const FAILED_SHOWN_MS = 3_600_000;
const FAILED_SHOWN = 5;
/**
 * A warning is shown when less than this fraction of a disk is free, because modules may soon fail.
 */
const DISK_FREE_MIN = 0.05;

const refused = signal('');

async function act(path: string, body?: unknown): Promise<void> {
  refused.value = '';
  try {
    const answer = (await write(path, body)) as { readonly runId?: string };
    if (path.endsWith(':rerun')) go(`/runs/${answer.runId}`);
  } catch (error) {
    refused.value = error instanceof Error ? error.message : String(error);
  }
}

function Remedy({ path, body, children }: { path: string; body?: unknown; children: string }) {
  return (
    <button type="button" onClick={() => void act(path, body)}>
      {children}
    </button>
  );
}

export function NeedsAttention() {
  const waits = useQuery('waits', [], WAITS_EVERY_MS);
  const list: ComponentChildren[] = [
    ...queueNeeds(),
    ...offlineNodes(),
    ...troubles(),
    ...fullDisks(),
    ...(waits?.groups ?? [])
      .filter(({ stuck }) => stuck === true)
      .map(({ summary, count, runs: held }) => (
        <li key={summary}>
          {amount(count, 'module')} in{' '}
          <Link to={`/runs/${held[0]!.shortId}?module=${encodeURIComponent(held[0]!.modules[0]!)}`}>
            {held[0]!.name} <code>{held[0]!.shortId}</code>
          </Link>{' '}
          cannot run on any node: {summary}{' '}
          <Link to="/machines?add=yes" class="button">
            Add a node
          </Link>
        </li>
      )),
    ...failures(runs.value ?? []),
  ];
  if (list.length === 0) return null;
  return (
    <section class="needs" aria-labelledby="needs">
      <h2 id="needs">Needs attention</h2>
      <ul>{list}</ul>
      {refused.value === '' ? null : (
        <p role="alert" class="reason">
          {refused.value}
        </p>
      )}
    </section>
  );
}

function queueNeeds(): ComponentChildren[] {
  const paused = status.value?.queuePaused;
  if (paused === null || paused === undefined) return [];
  return [
    <li key="queue">
      The queue is paused{paused.reason === '' ? '' : `: ${paused.reason}`}. No new modules will
      start. <Remedy path="queue:resume">Resume</Remedy>
    </li>,
  ];
}

function offlineNodes(): ComponentChildren[] {
  return (status.value?.health?.offline ?? []).map(({ nodeId, name, stopped }) => (
    <li key={nodeId}>
      <strong class="offline">{name} is offline.</strong>{' '}
      {stopped
        ? 'It was shut down, and will rejoin when started.'
        : 'Check its power and network. It will rejoin automatically.'}{' '}
      <Link to={`/machines?machine=${encodeURIComponent(name)}`} class="button">
        View node
      </Link>
    </li>
  ));
}

function troubles(): ComponentChildren[] {
  return (status.value?.troubles ?? []).map(({ nodeId, name, code, text, forMs }) => (
    <li key={`${nodeId} ${code}`}>
      <strong>{name}</strong>: {text} <span class="soft">for {duration(forMs)}</span>{' '}
      <Remedy path={`nodes/${nodeId}:drain`}>Drain</Remedy>
    </li>
  ));
}

function fullDisks(): ComponentChildren[] {
  return nodes.value
    .filter(
      (node) =>
        isOnline(node) &&
        node.diskFree !== undefined &&
        node.diskTotal !== undefined &&
        node.diskFree < DISK_FREE_MIN * node.diskTotal,
    )
    .map(({ nodeId, name, diskFree = 0, self }) => (
      <li key={`disk ${nodeId}`}>
        The disk on <strong>{name}</strong> is nearly full ({bytes(diskFree)} free).{' '}
        {self ? (
          <Remedy path="blobs:gc" body={{}}>
            Delete unused files
          </Remedy>
        ) : (
          <Remedy path={`nodes/${nodeId}:drain`}>Drain</Remedy>
        )}
      </li>
    ));
}

function failures(known: readonly RunSummaryJson[]): ComponentChildren[] {
  const again = new Set(known.map(({ rerunOf }) => rerunOf));
  return known
    .filter(
      ({ runId, phase, finishedAt }) =>
        phase === 'failed' &&
        !again.has(runId) &&
        now.value - Date.parse(finishedAt ?? '') < FAILED_SHOWN_MS,
    )
    .slice(0, FAILED_SHOWN)
    .map(({ runId, shortId, name, modules }) => (
      <li key={runId}>
        <Link to={`/runs/${shortId}`}>
          {name} <code>{shortId}</code>
        </Link>{' '}
        failed ({grouped(modules.failed)} of {amount(modules.total, 'module')}){' '}
        <Remedy path={`runs/${runId}:rerun`} body={{ failedOnly: true }}>
          Rerun failed
        </Remedy>
      </li>
    ));
}
