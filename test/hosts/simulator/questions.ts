/** The pipelines and faults with which the simulator is compared with real nodes. */
import { NOTE } from '../../e2e/support/ledger.ts';

export interface Answer {
  readonly outcome: 'succeeded' | 'failed' | 'unfinished';
  /** Whether a node other than the first leader has led at any time. */
  readonly leaderChanged: boolean;
  /** Whether any module has started more than once. */
  readonly repeated: boolean;
  /** Describes the executions of an effectful module that ran at the same time. */
  readonly overlappingEffects: readonly string[];
  /** The time from the submission until the run first ended on any node. */
  readonly durationMs: number | undefined;
}

interface Module {
  readonly seconds: number;
  readonly effectful?: boolean;
  readonly needs?: string;
}

export interface Question {
  readonly name: string;
  /** Each node has one slot, so as many modules keep every node busy, whichever the planner picks. */
  readonly nodes: number;
  /** Further keys of the pipeline. */
  readonly settings?: Readonly<Record<string, string | number>>;
  readonly modules: Readonly<Record<string, Module>>;
  /** The values of `--at`. */
  readonly faults?: readonly string[];
  /**
   * The time after which the run counts as unfinished.
   * @default LIMIT_MS
   */
  readonly limitMs?: number;
  readonly expected: Pick<Answer, 'outcome' | 'leaderChanged' | 'repeated'>;
}

export const LIMIT_MS = 70_000;

/** Returns the pipeline file. Its commands take their declared time, and write to the ledger. */
export function pipelineText({ settings, modules }: Question, ledger: string): string {
  const entries = Object.entries(modules).map(([name, { seconds, ...keys }]) => {
    const ticks = '& while kill -0 $! 2>/dev/null; do note tick; sleep 0.1; done';
    const work = `sleep ${seconds} ${keys.effectful === true ? ticks : ''}`;
    const run = `${NOTE}; note begin; ${work}; note end`;
    return [name, { run, duration: `${seconds}s`, ...keys }] as const;
  });
  const env = { LEDGER: ledger };
  return JSON.stringify({
    name: 'compared',
    env,
    ...settings,
    modules: Object.fromEntries(entries),
  });
}

function parallel(count: number, module: Module): Question['modules'] {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`part${at}`, module]));
}

const undisturbed = { leaderChanged: false, repeated: false };
const failedOver = { leaderChanged: true, repeated: true };

export const questions: readonly Question[] = [
  {
    name: 'parallel modules meet their deadline',
    nodes: 3,
    settings: { deadline: '12s' },
    modules: parallel(3, { seconds: 5 }),
    expected: { outcome: 'succeeded', ...undisturbed },
  },
  {
    name: 'max-parallel makes a run miss its deadline',
    nodes: 3,
    settings: { deadline: '12s', 'max-parallel': 1 },
    modules: parallel(3, { seconds: 5 }),
    expected: { outcome: 'failed', ...undisturbed },
  },
  {
    name: 'a barrier makes a run miss its deadline',
    nodes: 2,
    settings: { deadline: '10s', barrier: 'wave' },
    modules: { slow: { seconds: 6 }, quick: { seconds: 1 }, next: { seconds: 6, needs: 'quick' } },
    expected: { outcome: 'failed', ...undisturbed },
  },
  {
    name: 'the leader of three is killed',
    nodes: 3,
    modules: parallel(3, { seconds: 6 }),
    faults: ['3s kill leader'],
    expected: { outcome: 'succeeded', ...failedOver },
  },
  {
    name: 'the leader of two is killed',
    nodes: 2,
    modules: parallel(2, { seconds: 6 }),
    faults: ['3s kill leader'],
    expected: { outcome: 'succeeded', ...failedOver },
  },
  {
    name: 'two of three nodes are killed',
    nodes: 3,
    modules: parallel(3, { seconds: 6 }),
    faults: ['3s kill leader,follower'],
    limitMs: 30_000,
    expected: { outcome: 'unfinished', ...undisturbed },
  },
  {
    name: 'a partition of two heals after both sides have led',
    nodes: 2,
    modules: parallel(2, { seconds: 12 }),
    faults: ['3s cut leader for 25s'],
    expected: { outcome: 'succeeded', ...failedOver },
  },
  {
    name: 'the leader of three is partitioned while it runs an effectful module',
    nodes: 3,
    // Both outlast the lease of ten seconds that a leader grants when it is short of CPU.
    modules: parallel(3, { seconds: 18, effectful: true }),
    faults: ['3s cut leader for 18s'],
    expected: { outcome: 'succeeded', ...failedOver },
  },
  {
    name: 'an effectful module waits for the killed leader of two',
    nodes: 2,
    modules: parallel(2, { seconds: 6, effectful: true }),
    faults: ['3s kill leader'],
    limitMs: 40_000,
    expected: { outcome: 'unfinished', leaderChanged: true, repeated: false },
  },
  {
    name: 'an effectful module restarts when the killed leader of two is back',
    nodes: 2,
    modules: parallel(2, { seconds: 6, effectful: true }),
    faults: ['3s kill leader for 25s'],
    expected: { outcome: 'succeeded', ...failedOver },
  },
];
