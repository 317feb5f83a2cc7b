/** Gives simulated runs some stages over a table, with independent rows, and modules that gather them. */
import type { Condition, Json, ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { CANCELLED } from '../../src/core/cell/state/conditions.ts';
import { compileCondition } from '../../src/pipeline/expressions/condition.ts';
import { withIndependentRows } from '../../src/pipeline/compile/independent-rows.ts';
import type { Prng } from '../kernel/prng.ts';
import { BEHAVIOURS_COLUMN, commandOf, VARIES_VARIABLE, type BehaviourKind } from './behaviour.ts';

const OUTPUT = 'o';
const GROUPS = 2;

export function withRows(random: Prng, spec: RunSpec): RunSpec {
  const modules = [...spec.modules];
  const first = modules.length;
  const names = Array.from({ length: random.int(2, 4) }, (_, at) => `stage${at}`);
  const rows = Array.from({ length: random.int(GROUPS, 5) }, (_, id) => drawRow(random, id, names));
  for (const name of names) {
    const position = modules.length;
    const stages = position === first ? [] : [position - 1];
    if (position > first + 1 && random.chance(0.3)) stages.unshift(position - 2);
    const others = random.chance(0.15) ? [random.int(0, first - 1)] : [];
    const effectful = random.chance(name === names.at(-1) ? 0.5 : 0.05);
    modules.push({
      ...drawModule(random, name, others, stages),
      ...drawItems(random, rows, stages.length > 0 && random.chance(0.3)),
      ...drawCondition(random, modules[stages[0] ?? -1]?.name),
      effectful,
      ...(!effectful && random.chance(0.3) && { cache: true }),
      ...(random.chance(0.1) && { continueOnError: true }),
    });
  }
  modules.push({
    ...drawModule(random, 'gather', [], [modules.length - 1]),
    ...(random.chance(0.2) && { condition: compileCondition('!cancelled()', {}) }),
  });
  if (random.chance(0.6)) {
    const need = random.int(first, modules.length - 1);
    modules.push(drawReport(random, need, modules[need]!.name));
    modules.push(drawModule(random, 'release', [modules.length - 1], []));
  }
  const policy = spec.policy && { ...spec.policy, barrier: 'none' as const };
  return withIndependentRows({ ...spec, modules, ...(policy && { policy }) });
}

/** Draws a row that is slow, flaky or failing in some stages. */
function drawRow(random: Prng, id: number, stages: readonly string[]): Json {
  const behaviours = stages
    .filter(() => random.chance(0.25))
    .map((stage) => {
      const kind = random.pick<BehaviourKind>(['ok', 'ok', 'flaky', 'fail']);
      return [stage, commandOf({ kind, durationMs: Math.ceil(random.exponential(3000)) })];
    });
  return { id, [BEHAVIOURS_COLUMN]: Object.fromEntries(behaviours) as Json };
}

function drawModule(
  random: Prng,
  name: string,
  others: readonly number[],
  stages: readonly number[],
): ModuleSpec {
  const durationMs = Math.ceil(random.exponential(500));
  const inputs = stages
    .filter(() => random.chance(0.8))
    .map((module) => ({ variable: `IN${module}`, module, output: OUTPUT }));
  return {
    name,
    needs: [...others, ...stages],
    action: { type: 'run', command: commandOf({ kind: 'ok', durationMs }) },
    env: random.chance(0.2) ? { [VARIES_VARIABLE]: '1' } : {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 30_000,
    retry: { attempts: 2, backoffMs: 200, factor: 2, jitter: true, capMs: 5000 },
    effectful: false,
    durationMs: 0,
    files: { inputs, outputs: [{ name: OUTPUT, pattern: OUTPUT }] },
  };
}

function drawItems(
  random: Prng,
  rows: readonly Json[],
  isGrouped: boolean,
): Pick<ModuleSpec, 'foreach' | 'rows' | 'groups'> {
  const values = isGrouped ? Array.from({ length: GROUPS }, (_, id) => ({ id })) : rows;
  const parallelMax = random.chance(0.2) ? 1 : 0;
  return {
    rows: { param: 'table' },
    foreach: { source: { type: 'list', values }, failFast: random.chance(0.1), parallelMax },
    ...(isGrouped && { groups: { by: ['group'], ofRows: rows.map((_, at) => at % GROUPS) } }),
  };
}

/** Draws a module that reacts to the result of a stage or of the gather. */
function drawReport(random: Prng, need: number, needName: string): ModuleSpec {
  const texts = ['always()', 'failure()', `always() && needs.${needName}.result != 'success'`];
  return {
    ...drawModule(random, 'report', [], [need]),
    condition: conditionOf(random.pick(texts)),
    ...(random.chance(0.2) && { continueOnError: true }),
  };
}

function drawCondition(random: Prng, need: string | undefined): Pick<ModuleSpec, 'condition'> {
  if (!random.chance(0.35)) return {};
  const texts = ['item.id != 1', 'false'];
  if (need !== undefined)
    texts.push(
      `needs.${need}.outcome == 'success'`,
      `needs.${need}.result == 'success'`,
      'always()',
      'failure()',
    );
  return { condition: conditionOf(random.pick(texts)) };
}

function conditionOf(text: string): Condition {
  const condition = compileCondition(text, {});
  // Simulated modules read all outputs of their dependencies, even of cancelled ones.
  return (condition.under & CANCELLED) === 0 ? condition : { ...condition, awaitsStop: true };
}
