/**
 * Tracks what each task of a user holds, and when it was last served. The user's other runs count
 * as one pipeline, so that they keep their order. Without this, every run of a backlog would age by
 * itself, until all of them were ahead of every priority.
 */
import { taskOfJob } from '../../cell/state/scheduling/task-queues.ts';
import type { RunRecord } from '../../cell/state/state.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import {
  shareOf,
  type Bucket,
  type PlannedPipeline,
  type PlannedRun,
  type PlannedUser,
  type Queue,
} from '../queues.ts';
import { Rounds } from './rounds.ts';

/** The end of a shorter claim is ignored, because it would move a line's wait by as little. */
const HELD_MS_MIN = 1000;

export class PlannedPipelines {
  /** The pipelines whose lines must be ranked again before the next plan. */
  private readonly changed = new Set<PlannedPipeline>();
  private turns = 0;

  clear(): void {
    this.changed.clear();
  }

  /** Returns the pipeline of a new run. The caller must release it with `leave`. */
  join(user: PlannedUser, run: RunRecord): PlannedPipeline {
    const task = taskOfJob(run) ?? '';
    // A new pipeline goes before the one that was served last, but after any that waits already.
    const pipeline = getOrCreate(user.pipelines, task, () => ({
      task,
      siblings: new Map(),
      rounds: new Rounds(),
      share: 0,
      turn: this.turns - 0.5,
      runs: 0,
    }));
    pipeline.runs++;
    return pipeline;
  }

  leave(run: PlannedRun, now: number): void {
    this.count(run, now, 0);
    run.pipeline.rounds.leave(run.jobGroup);
    if (--run.pipeline.runs === 0) run.user.pipelines.delete(run.pipeline.task);
  }

  /** Updates the CPU that a run adds to the share of its pipeline. */
  count(run: PlannedRun, now: number, share = shareOf(run)): void {
    const { pipeline, countedShare } = run;
    if (share === countedShare) return;
    pipeline.share += share - countedShare;
    run.countedShare = share;
    this.changed.add(pipeline);
    if (share === 0 && run.queued === 0) released(run, now);
  }

  /**
   * Records that a queue gets a claim. That also ends the wait of the siblings that could have had
   * the claim, or jobs with a mutex each would age one by one. Those with a full limit go on aging,
   * and so do those whose run holds more CPU, because they would lose every time.
   */
  served(queue: Queue, now: number, isFull: (of: Bucket) => boolean): void {
    const { run } = queue;
    const line = queue.line!;
    const { siblings } = line;
    if (siblings.servedAt !== now)
      for (const other of siblings.lines)
        if (
          other !== line &&
          other.queues.peek()!.share <= queue.share &&
          !isFull(other.group.bucket)
        )
          other.servedAt = now;
    line.servedAt = now;
    siblings.servedAt = now;
    run.lastClaim = {
      at: now,
      siblings,
      limits: [...line.group.bucket.limits, ...queue.uncheckedLimits],
    };
    run.pipeline.turn = ++this.turns;
    run.pipeline.rounds.served(queue.round);
    this.count(run, now);
    this.changed.add(run.pipeline);
  }

  /** Returns the changed pipelines, and forgets their changes. */
  takeChanged(): PlannedPipeline[] {
    const pipelines = [...this.changed];
    this.changed.clear();
    return pipelines;
  }
}

/**
 * Ends the wait of the lines that needed only what a run has just released. A backlog of long jobs
 * would otherwise have aged behind its own job, and would take the slot from an urgent one.
 */
function released({ lastClaim }: PlannedRun, now: number): void {
  if (lastClaim === undefined || now - lastClaim.at < HELD_MS_MIN) return;
  const held = new Set(lastClaim.limits.map(({ key }) => key));
  for (const line of lastClaim.siblings.lines)
    if (line.group.bucket.limits.every(({ key }) => held.has(key))) line.servedAt = now;
}
