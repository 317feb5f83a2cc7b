/** Words the queue's reasons for the web UI: in local time, and without commands to type. */
import { groupedCount } from '../../core/text/count.ts';
import { roughDuration } from '../../core/text/duration.ts';
import type { QueueExplanationJson, QueueJson } from '../../http/views/queue.ts';
import { when } from '../ui/format.ts';
import { needsOfflineNode } from './run-facts.ts';
import { DELAY_MODULE } from '../../core/text/waits.ts';

type Group = QueueExplanationJson['groups'][number];
type Reason = NonNullable<Group['reasons']>[number];
export type WaitingRun = NonNullable<QueueJson['waitingRuns']>[number];

const titles: Partial<Record<Reason['code'], string>> = {
  retry: 'Waiting to retry',
  'queue-paused': 'The queue is paused',
  'task-paused': 'The jobs of the task are paused',
  'run-paused': 'The run is paused',
  parallel: 'Limited by max-parallel',
  apart: 'Held because the cluster was split',
  inputs: 'Waiting for lost inputs',
  drained: 'Every matching node is drained',
  silent: 'No matching node responds',
  closed: 'No matching node accepts work',
  holder: 'Queued for a better node',
  soon: 'About to start',
};

/** The heading says enough about these reasons, or another part of the page has their details. */
const shownElsewhere = new Set<Reason['code']>(['limit', 'group', 'queue-paused', 'soon']);

/** Returns the heading of a group of queued modules, and its details, which may be ''. */
export function groupText({ summary, stuck, reasons }: Group): [title: string, note: string] {
  const [first, ...others] = reasons;
  const title = first?.awaits ? `Queued for ${first.awaits}` : first && titles[first.code];
  if (needsOfflineNode({ reasons })) return ['Queued for an offline node', sentence(summary)];
  if (stuck) return ['Cannot run on any node', sentence(summary)];
  if (first === undefined || title === undefined) return [sentence(summary), ''];
  const notes = others.map(({ awaits, text }) => (awaits ? `also queued for ${awaits}` : text));
  if (!shownElsewhere.has(first.code)) notes.unshift(first.text);
  return [title, sentence(notes.join('; '))];
}

/** Says what a run waits for. */
export function waitingText({ waits, wait, behind }: WaitingRun, now: number): string {
  if (behind !== undefined) {
    const place = behind.kind === 'group' ? 'concurrency group' : 'trigger';
    return `Starts after run ${behind.shortId} of the ${place} ${behind.name}`;
  }
  if (wait === undefined) return sentence(waits);
  if (wait.module === DELAY_MODULE) return `Delayed until ${when(wait.elapsesAt, now)}`;
  const { kind, module, event, message, elapsesAt, expiresAt, count } = wait;
  const what = {
    approval: 'needs approval',
    event: `waits for the event ${event}`,
    duration: `waits until ${when(elapsesAt, now)}`,
  }[kind];
  return [
    `${module} ${what}${message && `: ${message}`}`,
    expiresAt !== null && `Expires in ${roughDuration(Date.parse(expiresAt) - now)}`,
    count > 1 && groupedCount(count - 1, 'more wait'),
  ]
    .filter(Boolean)
    .join(' · ');
}

/** Capitalises a clause of the node, unless it begins with a name that the user chose. */
function sentence(text: string): string {
  return text.replace(/^(?:all|the|no|next|requires|also|waiting|needs|about)(?= )/, (word) =>
    word.replace(word[0]!, word[0]!.toUpperCase()),
  );
}
