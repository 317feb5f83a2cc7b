/** Gives simulated runs a module with `foreach: nodes`, a deadline, or both. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Prng } from '../kernel/prng.ts';
import { commandOf, type BehaviourKind } from './behaviour.ts';

/** The label of some nodes, which some of the modules require. */
export const DISK_LABEL = 'disk';

const MODULE_RATE = 0.6;
const DEADLINE_RATE = 0.3;
/** The longest is below the time that the liveness check allows without progress. */
const DEADLINES_MS = [1000, 5000, 15_000, 30_000];

export function withEveryNode(random: Prng, spec: RunSpec): RunSpec {
  const added = random.chance(MODULE_RATE) ? drawModules(random, spec.modules.length) : [];
  const source = added[0]?.foreach?.source;
  // An awaited node may never return.
  const isAwaited = source?.type === 'nodes' && source.offline === 'wait';
  const hasDeadline = isAwaited || random.chance(DEADLINE_RATE);
  return {
    ...spec,
    modules: [...spec.modules, ...added],
    ...(hasDeadline && { deadlineMs: random.pick(DEADLINES_MS) }),
  };
}

/** Draws the module for this position, and sometimes one that depends on it. */
function drawModules(random: Prng, position: number): ModuleSpec[] {
  const offline = random.pick(['fail', 'skip', 'wait'] as const);
  const kind = random.pick<BehaviourKind>(['ok', 'ok', 'ok', 'ok', 'late', 'flaky', 'fail']);
  const durationMs = Math.ceil(random.exponential(1000));
  const plain: ModuleSpec = {
    name: 'report',
    needs: [position],
    action: { type: 'run', command: commandOf({ kind: 'ok', durationMs: 100 }) },
    env: {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 30_000,
    retry: { attempts: 2, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    effectful: false,
    durationMs: 0,
  };
  const everywhere: ModuleSpec = {
    ...plain,
    name: `every-${offline}`,
    needs: random.chance(0.6) ? [random.int(0, position - 1)] : [],
    action: { type: 'run', command: commandOf({ kind, durationMs }) },
    requires: { ...plain.requires, labels: random.chance(0.5) ? [DISK_LABEL] : [] },
    effectful: random.chance(0.2),
    foreach: {
      source: { type: 'nodes', offline },
      failFast: random.chance(0.2),
      parallelMax: random.chance(0.2) ? 1 : 0,
    },
  };
  return random.chance(0.4) ? [everywhere, plain] : [everywhere];
}
