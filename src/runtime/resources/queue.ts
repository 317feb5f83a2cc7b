/** Shows, explains and pauses the queue. */
import { TEXT_LENGTH_MAX } from '../../protocol/limits.ts';
import type {
  NodeApi,
  Paused,
  QueueCounts,
  QueueView,
  ReadOptions,
  TaskCounts,
  WriteOptions,
} from '../api.ts';
import { type ClusterClient, type Resource, STRONG } from '../client/cluster-client.ts';
import { writeId } from '../client/write-ids.ts';
import { waitingForLeader } from '../client/views/active-runs.ts';
import { withoutLeader } from '../client/views/explanations.ts';

export function queueApi(client: ClusterClient) {
  const queue: NodeApi['queue'] = (options) =>
    client.read('queue', null, { ...STRONG, ...options });

  function setPaused(
    on: boolean,
    reason: string,
    options: WriteOptions,
  ): Promise<Paused<QueueView>> {
    const operation = [on ? 'pauseQueue' : 'resumeQueue'];
    return client.withKey(options, async (key) => {
      const before = await queue();
      const changed =
        (before.paused !== null) !== on || (await client.isRepeat(options, operation));
      await client.write(
        { type: 'pauseQueue', on, reason, write: writeId(key, operation) },
        options,
      );
      return client.warned({ ...(await queue()), changed });
    });
  }

  const queueCounts = (options?: ReadOptions): Promise<QueueCounts> =>
    client.read('queueCounts', null, { ...STRONG, ...options });

  function setTaskPaused(
    task: string,
    on: boolean,
    reason: string,
    options: WriteOptions,
  ): Promise<Paused<Pick<TaskCounts, 'name' | 'paused'>>> {
    const operation = [on ? 'pauseTask' : 'resumeTask', task];
    const pauseNow = async (): Promise<TaskCounts['paused']> =>
      await client.read('taskPause', task, STRONG);
    return client.withKey(options, async (key) => {
      const wasPaused = (await pauseNow()) !== null;
      const changed = wasPaused !== on || (await client.isRepeat(options, operation));
      const write = writeId(key, operation);
      await client.write({ type: 'pauseTask', task, on, reason, write }, options);
      return client.warned({ name: task, paused: await pauseNow(), changed });
    });
  }

  return {
    queue,
    pauseQueue: (reason = '', options = {}) =>
      setPaused(true, reason.slice(0, TEXT_LENGTH_MAX), options),
    resumeQueue: (options = {}) => setPaused(false, '', options),
    queueCounts,
    pauseTask: (task: string, reason: string = '', options: WriteOptions = {}) =>
      setTaskPaused(task, true, reason.slice(0, TEXT_LENGTH_MAX), options),
    resumeTask: (task: string, options: WriteOptions = {}) =>
      setTaskPaused(task, false, '', options),

    async activeRuns(runs = [], signal) {
      const { answer, led } = await client.readFromLeader('activeRuns', runs, signal);
      return led ? answer : waitingForLeader(answer);
    },

    async explainQueue(signal) {
      const { answer, led } = await client.readFromLeader('explainQueue', null, signal);
      return led ? answer : { ...answer, groups: answer.groups.map(withoutLeader) };
    },
  } satisfies Resource;
}
