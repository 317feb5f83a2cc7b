/** Cancels, pauses, answers and removes runs. */
import { isLatest } from '../../core/cell/state/accessors.ts';
import type { RunId } from '../../core/lib/ids.ts';
import { SkeinError, isSkeinError } from '../../errors.ts';
import { TEXT_LENGTH_MAX } from '../../protocol/limits.ts';
import type { NodeApi, Paused, RunSummary, Warned, WriteOptions } from '../api.ts';
import { withTarget } from '../client/audited.ts';
import {
  type ClusterClient,
  type Resolved,
  type Resource,
  STRONG,
} from '../client/cluster-client.ts';
import { writeId } from '../client/write-ids.ts';
import { checkedAnswer } from '../waits/answer-request.ts';
import type { RecordedAnswer } from '../waits/api.ts';
import { findExpiredRun } from '../../features/history/runtime/history-api.ts';

type RemoveOptions = Parameters<NodeApi['remove']>[1];

export function runWritesApi(client: ClusterClient) {
  function warnedOfCopies<T>(answer: T): Warned<T> {
    const warning = client.partitionWarning();
    const more = 'A copy of the run there is deleted then, unless a user has kept it.';
    const message = `${warning?.message} ${more}`;
    return { ...answer, ...(warning && { warning: { ...warning, message } }) };
  }

  function remove(run: string): Promise<Warned<RunSummary>>;
  function remove(
    run: string,
    options: RemoveOptions,
  ): Promise<Warned<RunSummary> | Pick<RunSummary, 'runId'>>;
  function remove(run: string, given: RemoveOptions = {}): Promise<Pick<RunSummary, 'runId'>> {
    const { expired: includesExpired = false, ...options } = given;
    return client.withKey(options, async (key) => {
      const found = await client.resolve(run, STRONG).catch((error: unknown) => {
        if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
        return error;
      });
      const isGone = found instanceof SkeinError;
      const earlier = await earlierRun(client, options, 'remove', run, isGone ? undefined : found);
      if (earlier !== undefined) return { runId: earlier };
      if (isGone) {
        const expired = includesExpired ? await findExpiredRun(client, run) : undefined;
        if (expired === undefined) throw found;
        const { runId, keys, submittedAt } = expired;
        const write = writeId(key, ['remove'], runId);
        await client.write(
          { type: 'forgetSummary', keys, submittedAt, write },
          withTarget(options, runId),
        );
        return { runId };
      }
      const { final, summary } = found;
      if (!final)
        throw new SkeinError(
          'RUN_LIVE',
          `run ${summary.shortId} has not finished; only finished runs can be removed`,
          { runId: summary.runId },
        );
      const write = writeId(key, ['remove'], found.runId);
      await client.withRunNumber(found, (number) =>
        client.write({ type: 'removeRun', run: number, write }, withTarget(options, found.runId)),
      );
      return warnedOfCopies(summary);
    });
  }

  function pauseRun(
    run: string,
    on: boolean,
    reason: string,
    options: WriteOptions,
  ): Promise<Paused<RunSummary>> {
    const operation = on ? 'pause' : 'resume';
    return client.withKey(options, async (key) => {
      const found = await client.resolve(run, STRONG);
      const earlier = await earlierRun(client, options, operation, run, found);
      if (earlier !== undefined)
        return client.warned({ ...(await client.summary(earlier, STRONG)), changed: true });
      if (found.final) throw alreadyFinal(found.summary);
      const write = writeId(key, [operation], found.runId);
      await client.withRunNumber(found, (number) =>
        client.write(
          { type: 'pauseRun', run: number, on, reason, write },
          withTarget(options, found.runId),
        ),
      );
      const changed = (found.summary.paused !== null) !== on;
      return client.warned({ ...(await client.summary(found.runId, STRONG)), changed });
    });
  }

  return {
    remove,
    pause: (run, reason = '', options = {}) =>
      pauseRun(run, true, reason.slice(0, TEXT_LENGTH_MAX), options),
    resume: (run, options = {}) => pauseRun(run, false, '', options),

    cancel(run, reason = '', options = {}) {
      return client.withKey(options, async (key) => {
        const found = await client.resolve(run);
        // Check for an earlier attempt only if necessary, since that queries the leader. For an
        // unfinished run given by ID, the reducer detects repeated requests itself.
        if (found.final || isLatest(run)) {
          const earlier = await earlierRun(client, options, 'cancel', run, found);
          if (earlier !== undefined) return client.warned(await client.summary(earlier, STRONG));
        }
        if (found.final) throw alreadyFinal(found.summary);
        const write = writeId(key, ['cancel'], found.runId);
        const shortReason = reason.slice(0, TEXT_LENGTH_MAX);
        let late: SkeinError | undefined;
        await client
          .withRunNumber(found, (number) =>
            client.write(
              { type: 'cancel', run: number, reason: shortReason, write },
              withTarget(options, found.runId),
            ),
          )
          .catch((error: unknown) => {
            if (!isSkeinError(error, 'RUN_FINAL')) throw error;
            late = error;
          });
        const now = await client.summary(found.runId, STRONG);
        // RUN_FINAL counts as success if the run is cancelled and no write IDs are available. An
        // earlier attempt of this request may have cancelled the run and lost its response.
        if (
          late !== undefined &&
          (now.phase !== 'cancelled' || (await client.accepted(options, ['cancel'])) !== null)
        )
          throw late;
        return client.warned(now);
      });
    },

    answer(run, request, options = {}) {
      return client.withKey(options, async (key) => {
        const given = checkedAnswer(request);
        const { verb, name, values } = given;
        const operation = [verb, name, ...Object.entries(values).flat()];
        // A repeated request for `latest` must not answer a newer run.
        const earlier = (await client.accepted(options, operation)) ?? [];
        const found = await client.resolve(isLatest(run) ? (earlier.at(-1) ?? run) : run, STRONG);
        const { runId, shortId } = found.summary;
        const recorded = (): Promise<RecordedAnswer | null> =>
          client.read('answer', { run: runId, verb, name }, STRONG);
        const changed = earlier.includes(runId) || (await recorded()) === null;
        const write = writeId(key, operation, runId);
        await client.withRunNumber(found, (number) =>
          client.write(
            { type: 'answer', run: number, ...given, write },
            withTarget(options, found.runId),
          ),
        );
        const first = await recorded();
        if (first !== null) return { runId, shortId, ...first, changed };
        throw new SkeinError(
          'WAIT_NOT_OPEN',
          `the answer to ${name} of run ${shortId} no longer counts, because the run has changed since`,
        );
      });
    },
  } satisfies Resource;
}

/**
 * Returns the run that an earlier attempt of this request was applied to, if any.
 * @param found The run that `name` resolves to now.
 */
async function earlierRun(
  client: ClusterClient,
  options: WriteOptions,
  operation: string,
  name: string,
  found: Resolved | undefined,
): Promise<RunId | undefined> {
  const runs = (await client.accepted(options, [operation])) ?? [];
  if (isLatest(name)) return runs.at(-1);
  const prefix = found?.runId ?? name.trim().toLowerCase();
  return runs.find((runId) => prefix !== '' && runId.startsWith(prefix));
}

function alreadyFinal({ shortId, runId, phase }: RunSummary): SkeinError {
  return new SkeinError(
    'RUN_FINAL',
    `run ${shortId} has already ${phase === 'cancelled' ? 'been cancelled' : phase}`,
    { runId },
  );
}
