/** The parts of a node's API that `FakeNode` does not imitate. A test overrides those that it needs. */
import { SkeinError } from '../../src/errors.ts';
import type { RuntimeNodeApi } from '../../src/runtime/node-api.ts';

const METHODS = [
  'activeRuns',
  'cancelJobs',
  'cancelRuns',
  'confirmDelivery',
  'deleteRows',
  'delivery',
  'diskUsage',
  'dryRun',
  'fenceTimeout',
  'getRows',
  'history',
  'keepRun',
  'keptRuns',
  'listRows',
  'pauseTask',
  'putRow',
  'releaseRun',
  'removeNode',
  'reproduction',
  'resumeTask',
  'retention',
  'selectRuns',
  'setFenceTimeout',
  'setRetention',
  'wakeNode',
  'withResults',
] as const;

const refuse = (): Promise<never> =>
  Promise.reject(new SkeinError('REQUEST_INVALID', 'the fake node lacks this', { status: 501 }));

/** Returns a group of methods that has no rows, and refuses everything else. */
function emptyGroup(): object {
  return new Proxy({}, { get: (_, name) => (name === 'list' ? async () => [] : refuse) });
}

const neutral = {
  findTools: async () => [],
  hasRequestKey: async () => false,
  lacksMajority: () => false,
  partitionWarning: () => undefined,
  reportUpload: async () => undefined,
  submitJobs: async (_spec: unknown, jobs: readonly unknown[]) => jobs.map(() => undefined),
  streamingCapacity: async () => undefined,
  backfills: emptyGroup(),
  notifications: emptyGroup(),
  secrets: emptyGroup(),
  triggers: emptyGroup(),
};

type Unfaked = Pick<RuntimeNodeApi, (typeof METHODS)[number] | keyof typeof neutral>;

function Base(): void {}
Object.assign(
  Base.prototype as object,
  neutral,
  Object.fromEntries(METHODS.map((name) => [name, refuse])),
);

export const UnfakedApi = Base as unknown as new () => Unfaked;
