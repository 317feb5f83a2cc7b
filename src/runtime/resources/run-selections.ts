/** Cancels many runs: those that a user has confirmed in a list, or the waiting jobs of a task. */
import { groupedCount } from '../../core/text/count.ts';
import { TEXT_LENGTH_MAX } from '../../protocol/limits.ts';
import type { WriteRequest } from '../../protocol/messages.ts';
import type { CancelledJobs, Warned, WriteOptions } from '../api.ts';
import { withTarget } from '../client/audited.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import type {
  RunSelection,
  SelectedRuns,
  SelectionRequest,
} from '../client/views/run-selection.ts';
import { writeId } from '../client/write-ids.ts';

/** One entry cancels this many runs, in about 20 ms. */
const RUNS_PER_ENTRY = 256;
/** A larger selection drops its stored jobs, whose runs would push out all other finished runs. */
const CANCELLED_JOBS_LISTED_MAX = 1000;
/** A node that has answered none of this many recalls keeps its claims, which may have started. */
const RECALLS_MAX = 6;

type CancelRuns = Extract<WriteRequest, { type: 'cancelRuns' }>;

export function runSelectionsApi(client: ClusterClient) {
  function selectRuns(request: SelectionRequest): Promise<SelectedRuns> {
    return client.read('selectRuns', request, STRONG);
  }

  /** Returns how many of the runs are cancelled afterwards. */
  async function cancelAll(request: CancelRuns): Promise<number> {
    let done = 0;
    for (let at = 0; at < request.runs.length; at += RUNS_PER_ENTRY) {
      let runs = request.runs.slice(at, at + RUNS_PER_ENTRY);
      for (let recalls = 0; recalls < RECALLS_MAX && runs.length > 0; recalls++) {
        await client.write({ ...request, runs });
        const left = await client.read(
          'cancelProgress',
          { runs, since: request.idleSince },
          STRONG,
        );
        done += left.cancelled;
        runs = left.waiting;
      }
    }
    return done;
  }

  /**
   * The ID of a request's last write ends with its counts, so that a repeated request can give the
   * same answer. Returns undefined if there is no such write.
   */
  async function recordedCounts(last: string): Promise<number[] | undefined> {
    const [counts] = await client.read('acceptedWrites', last, STRONG);
    return counts?.split('/').map(Number);
  }

  /** Continues if the caller goes away. */
  function cancelRuns(
    selection: RunSelection,
    given = '',
    { audit, ...options }: WriteOptions = {},
  ): Promise<{ readonly done: number; readonly skipped: number }> {
    const reason = given.slice(0, TEXT_LENGTH_MAX);
    return client.withKey(options, async (requestKey) => {
      const operation = ['cancelRuns', selection.selection, ...(selection.runs ?? [])];
      const last = writeId(requestKey, operation);
      const recorded = await recordedCounts(last);
      if (recorded !== undefined) return { done: recorded[0]!, skipped: recorded[1]! };
      const selected = await selectRuns({ ...selection, action: 'cancel', requestKey });
      const { active, idle, countedAt, confirmed } = selected;
      const dropsJobs = idle.length > CANCELLED_JOBS_LISTED_MAX;
      const request = { type: 'cancelRuns', runs: [], idleSince: 0, dropsJobs, reason } as const;
      // This write cancels nothing. It records who has asked.
      await client.write(
        { ...request, write: writeId(requestKey, [...operation, 'audit']) },
        withTarget({ ...(audit && { audit }) }, groupedCount(confirmed, 'run')),
      );
      // The waiting runs go first, or they would take the slots of the others.
      let done =
        selected.done + (await cancelAll({ ...request, runs: idle, idleSince: countedAt }));
      done += await cancelAll({ ...request, runs: active });
      const skipped = confirmed - done;
      await client.write({ ...request, write: `${last}${done}/${skipped}` });
      return { done, skipped };
    });
  }

  /** Jobs that are accepted meanwhile stay. A repeated request cancels nothing once this has ended. */
  function cancelJobs(
    task: string,
    given = '',
    options: WriteOptions = {},
  ): Promise<Warned<CancelledJobs>> {
    const reason = given.slice(0, TEXT_LENGTH_MAX);
    return client.withKey(options, async (key) => {
      const last = writeId(key, ['cancelJobs', task]);
      const recorded = await recordedCounts(last);
      if (recorded !== undefined) return { name: task, cancelled: recorded[0]! };
      const before = await client.read('waitingJobs', { task }, STRONG);
      const { acceptedBy } = before;
      const request = { type: 'cancelJobs', task, acceptedBy, reason } as const;
      // This write cancels nothing. It checks the name, and records who has asked.
      const first = writeId(key, ['cancelJobs', task, 'audit']);
      await client.write({ ...request, acceptedBy: 0, write: first }, options);
      let [left, cancelled] = [before, 0];
      while (left.count > 0) {
        const write = writeId(client.newKey(), ['cancelJobs']);
        const reply = await client.request({ ...request, write });
        const { count } = left;
        left = await client.read('waitingJobs', { task, acceptedBy }, STRONG);
        // At level 10, the reply has no count.
        cancelled += reply.type === 'cancelled' ? reply.count : Math.max(0, count - left.count);
      }
      // What remains is claimed ahead, and is cancelled once its node has returned it.
      const { unstarted: runs = [], at: idleSince = 0 } = left;
      cancelled += await cancelAll({
        type: 'cancelRuns',
        runs,
        idleSince,
        dropsJobs: false,
        reason,
      });
      const count = left.unstarted === undefined ? '' : cancelled;
      await client.write({ ...request, acceptedBy: 0, write: `${last}${count}` });
      return client.warned({ name: task, cancelled });
    });
  }

  return { selectRuns, cancelRuns, cancelJobs } satisfies Resource;
}
