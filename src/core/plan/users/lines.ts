/** Keeps a user's queues of one bucket in lines: a heap of pipelines, each with a heap of queues. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { IndexedHeap } from '../../lib/collections/indexed-heap.ts';
import { levelOf, risesAt } from '../aging.ts';
import {
  beforeInLine,
  queueBefore,
  type PipelineQueues,
  type Queue,
  type UserQueues,
} from '../queues.ts';

export function newLines(): IndexedHeap<PipelineQueues> {
  return new IndexedHeap((a, b) => queueBefore(a.queues.peek()!, b.queues.peek()!));
}

export function joinLine(group: UserQueues, queue: Queue, now: number): void {
  const { run, priority, hasSuspects } = queue;
  const key = `${priority} ${run.pipeline.task}`;
  const line = getOrCreate(group.linesByKey, key, (): PipelineQueues => {
    const siblings = getOrCreate(
      run.pipeline.siblings,
      `${priority} ${hasSuspects} ${group.bucket.requirement.key}`,
      () => ({ lines: new Set<PipelineQueues>(), servedAt: 0 }),
    );
    const queues = new IndexedHeap(beforeInLine);
    return { key, group, siblings, queues, servedAt: siblings.servedAt, position: -1 };
  });
  queue.line = line;
  line.queues.push(queue);
  line.siblings.lines.add(line);
  recordKeys(line, now);
  if (line.position === -1) group.lines.push(line);
  else group.lines.changed(line);
}

export function leaveLine(queue: Queue, now: number): void {
  const line = queue.line!;
  queue.line = undefined;
  line.queues.remove(queue);
  if (line.queues.size > 0) return rankLine(line, now);
  line.group.lines.remove(line);
  line.group.linesByKey.delete(line.key);
  line.siblings.lines.delete(line);
}

/** Updates the position of a line among the others of its user. */
export function rankLine(line: PipelineQueues, now: number): void {
  recordKeys(line, now);
  line.group.lines.changed(line);
}

/** Whether the line's pipeline has been served, or its share has changed, since it was ranked. */
export function isLineStale({ queues, servedAt }: PipelineQueues): boolean {
  const { run, turn, pipelineShare, since, waitsSince } = queues.peek()!;
  return (
    turn !== run.pipeline.turn ||
    pipelineShare !== run.pipeline.share ||
    waitsSince !== Math.max(since, servedAt)
  );
}

/** Returns the time at which a queue's own level next rises. */
export function nextRise({ priority, since, ownLevel }: Queue): number {
  return risesAt(priority, since, ownLevel);
}

/** Updates the levels of a user's queues. */
export function raiseLevels(group: UserQueues, now: number): void {
  group.risesAt = Infinity;
  for (const line of group.lines.all()) {
    let changed = false;
    for (const queue of line.queues.all()) {
      const level = levelOf(queue.priority, queue.since, now);
      changed ||= level !== queue.ownLevel;
      queue.ownLevel = level;
      group.risesAt = Math.min(group.risesAt, nextRise(queue));
    }
    if (changed) line.queues.allChanged();
    recordKeys(line, now);
  }
  group.lines.allChanged();
}

/** Returns up to `max` of a user's best queues: the first of each line, and then those behind them. */
export function leadingQueues({ lines }: UserQueues, max: number): Queue[] {
  const top = lines.all().slice(0, max);
  const queues = top.map((line) => line.queues.peek()!);
  for (const line of top) queues.push(...line.queues.all().slice(1, 1 + max - queues.length));
  return queues;
}

/** Returns the level of any queue of a line against other lines. */
export function levelInBucket({ ownLevel, line }: Queue): number {
  return Math.min(ownLevel, line!.queues.peek()!.level);
}

/** Records the sort keys of a line in its first queue. */
function recordKeys({ group, queues, servedAt }: PipelineQueues, now: number): void {
  const first = queues.peek()!;
  const { priority, ownLevel, since, run } = first;
  first.level = Math.min(ownLevel, levelOf(priority, servedAt, now));
  first.waitsSince = Math.max(since, servedAt);
  first.pipelineShare = run.pipeline.share;
  first.turn = run.pipeline.turn;
  if (first.level < ownLevel)
    group.risesAt = Math.min(group.risesAt, risesAt(priority, servedAt, first.level));
}
