/** Generates small random pipelines for the workload. */
import type { ForeachSource } from '../../src/core/cell/spec/lists/foreach-spec.ts';
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { compileCondition } from '../../src/pipeline/expressions/condition.ts';
import {
  LIST_VARIABLE,
  MEMORY_VARIABLE,
  behaviourOf,
  commandOf,
  type Behaviour,
  type BehaviourKind,
} from './behaviour.ts';
import { withBundle } from './bundles.ts';
import type { Prng } from '../kernel/prng.ts';

export interface PipelineMix {
  readonly modulesMax: number;
  /** Probability that a module depends on a given earlier one. */
  readonly needRate: number;
  readonly durationMeanMs: number;
  readonly effectfulRate: number;
  /** Probability of each behaviour other than `ok`. */
  readonly failRate: number;
  readonly flakyRate: number;
  readonly hangRate: number;
  readonly lateRate: number;
  /** Probability that an `ok` module's timeout is about equal to its duration. */
  readonly tightRate: number;
  /** Most CPU slots that a module reserves. It must not exceed a node's slots. */
  readonly cpuMax: number;
  /** Probability that a module has output files, which its dependents may use as inputs. */
  readonly fileRate: number;
  /** Probability that a module has a `foreach`. */
  readonly foreachRate: number;
  /** Probability that a run has conditions. Each of its modules then gets one independently. */
  readonly conditionRate: number;
  /** Probability that a module sets its own grace period. */
  readonly graceRate: number;
  /** Probability that a module requests less memory than it uses. */
  readonly hungryRate: number;
  /** Probability that a run has functions whose code is a blob. */
  readonly bundleRate: number;
}

export const PIPELINE_MIX: PipelineMix = {
  modulesMax: 8,
  needRate: 0.4,
  durationMeanMs: 300,
  effectfulRate: 0.2,
  failRate: 0.03,
  flakyRate: 0.1,
  hangRate: 0.03,
  lateRate: 0.05,
  tightRate: 0.03,
  cpuMax: 1,
  fileRate: 0.3,
  foreachRate: 0.12,
  conditionRate: 0.3,
  graceRate: 0.2,
  hungryRate: 0.1,
  bundleRate: 0.25,
};

export function drawPipeline(random: Prng, mix: PipelineMix, name: string): RunSpec {
  const modules: ModuleSpec[] = [];
  const count = random.int(1, mix.modulesMax);
  for (let i = 0; i < count; i += 1) {
    const needs = modules.map((_, at) => at).filter(() => random.chance(mix.needRate));
    modules.push(drawModule(random, mix, `m${i}`, needs));
  }
  if (mix.fileRate > 0) addFiles(random.fork('files'), mix.fileRate, modules);
  if (mix.foreachRate > 0) addForeach(random.fork('foreach'), mix.foreachRate, modules);
  const conditions = random.fork('conditions');
  if (conditions.chance(mix.conditionRate)) {
    addConditions(conditions, modules);
    excuseItems(random.fork('excuses'), modules);
  }
  makeMatrices(random.fork('matrices'), modules);
  describeSome(random.fork('descriptions'), modules);
  giveGraces(random.fork('graces'), mix.graceRate, modules);
  makeHungry(random.fork('hungry'), mix.hungryRate, modules);
  const spec: RunSpec = { name, params: {}, env: {}, modules, bundles: {} };
  const bundled = random.fork('bundles');
  return bundled.chance(mix.bundleRate) ? withBundle(bundled, spec) : spec;
}

/**
 * Longest grace period of a generated module. It is limited because a leaving node waits this long
 * for a module to stop, and the checkers wait for that node.
 */
const GRACE_MS_MAX = 8_000;
const DESCRIBED_RATE = 0.1;
/** Shortest timeout of a module that is meant to have a chance of finishing. */
const TIGHT_MIN_MS = 50;

function drawModule(
  random: Prng,
  mix: PipelineMix,
  name: string,
  needs: readonly number[],
): ModuleSpec {
  const behaviour: Behaviour = {
    kind: drawKind(random, mix),
    durationMs: Math.ceil(random.exponential(mix.durationMeanMs)),
  };
  const { kind, durationMs } = behaviour;
  return {
    name,
    needs,
    action: { type: 'run', command: commandOf(behaviour) },
    env: {},
    requires: { cpu: drawCpu(random, mix), memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs:
      kind === 'hang'
        ? random.int(500, 3000)
        : kind === 'ok' && random.chance(mix.tightRate)
          ? Math.max(TIGHT_MIN_MS, durationMs)
          : 30_000,
    retry: {
      attempts: kind === 'flaky' ? 3 : random.int(1, 2),
      backoffMs: 200,
      factor: 2,
      jitter: true,
      capMs: 5000,
    },
    effectful: random.chance(mix.effectfulRate),
    durationMs: 0,
  };
}

/** Gives some modules a `description`. */
function describeSome(random: Prng, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries())
    if (random.chance(DESCRIBED_RATE))
      modules[index] = { ...module, description: `is called ${module.name}` };
}

/**
 * Gives some modules their own grace period. `late` modules use all of it when they are stopped.
 */
function giveGraces(random: Prng, rate: number, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries())
    if (random.chance(rate)) modules[index] = { ...module, graceMs: random.int(0, GRACE_MS_MAX) };
}

const GIB = 1024 ** 3;

/**
 * Makes some modules request less memory than they use. Their retries request more, which is
 * usually enough.
 */
function makeHungry(random: Prng, rate: number, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries()) {
    if (!random.chance(rate)) continue;
    modules[index] = {
      ...module,
      env: { ...module.env, [MEMORY_VARIABLE]: String(random.int(1, 6) * GIB) },
      requires: { ...module.requires, memory: GIB },
      retry: { ...module.retry, attempts: 3, memoryFactor: random.pick([1.5, 2, 10]) },
    };
  }
}

/** Gives some modules one or two output files, and makes some of their dependents consume them. */
function addFiles(random: Prng, rate: number, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries()) {
    const outputs = random.chance(rate)
      ? ['o', 'p'].slice(0, random.int(1, 2)).map((name) => ({ name, pattern: name }))
      : [];
    const sources = module.needs.flatMap((need) =>
      (modules[need]!.files?.outputs ?? []).map(({ name }) => ({ need, name })),
    );
    const inputs = sources
      .filter(() => random.chance(0.7))
      .map(({ need, name }) => ({
        variable: `${name.toUpperCase()}${need}`,
        module: need,
        output: name,
      }));
    if (outputs.length + inputs.length > 0)
      modules[index] = { ...module, files: { inputs, outputs } };
  }
}

/**
 * Adds `foreach` to some modules, over literal lists, values or files, including the outputs of
 * another `foreach`.
 */
function addForeach(random: Prng, rate: number, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries()) {
    if (!random.chance(rate)) continue;
    const source = random.pick([
      literalList(random),
      ...module.needs.flatMap((need) => listsOf(modules[need]!, need)),
    ]);
    if (source.type === 'value' && source.output === 'list')
      tellList(random, modules, source.module);
    modules[index] = {
      ...module,
      foreach: {
        source,
        failFast: random.chance(0.7),
        parallelMax: random.chance(0.3) ? random.int(1, 3) : 0,
      },
    };
  }
}

/** Adds cleanup modules, modules that may fail, and conditions on results and outputs. */
function addConditions(random: Prng, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries()) {
    const needs = module.needs.map((need) => `needs.${modules[need]!.name}`);
    const first = needs[0] ?? 'needs';
    const texts = [
      'always()',
      '!cancelled()',
      ...(needs.length === 0 ? ['true', 'false'] : ['failure()', 'cancelled()', 'success()']),
      ...(needs.length === 0
        ? []
        : [
            `always() && ${first}.result != 'success'`,
            `${first}.outputs.sum > 1000000000`,
            "!cancelled() && contains(needs.*.result, 'failure')",
          ]),
      ...(module.foreach?.source.type === 'list' ? ['item != 0'] : []),
    ];
    const condition = random.chance(0.4) ? compileCondition(random.pick(texts), {}) : undefined;
    modules[index] = {
      ...module,
      // Simulated modules read all outputs of their dependencies.
      ...(condition === undefined ? {} : { condition: { ...condition, awaitsStop: true } }),
      ...(random.chance(0.2) ? { continueOnError: true } : {}),
      ...(random.chance(0.15) ? { together: [random.pick(['one', 'other'])] } : {}),
      ...(needs.length > 1 && random.chance(0.2) ? { after: module.needs.slice(1) } : {}),
    };
  }
}

/** Allows some items of a literal list to fail, but not the others. */
function excuseItems(random: Prng, modules: ModuleSpec[]): void {
  for (const [index, module] of modules.entries()) {
    const source = module.foreach?.source;
    if (source?.type !== 'list' || module.continueOnError === true) continue;
    const excusedItems = [...source.values.keys()].filter(() => random.chance(0.6));
    if (excusedItems.length === 0 || excusedItems.length === source.values.length) continue;
    const { durationMs } = behaviourOf(module.action.type === 'run' ? module.action.command : '');
    const failing = { type: 'run', command: commandOf({ kind: 'fail', durationMs }) } as const;
    modules[index] = {
      ...module,
      excusedItems,
      ...(random.chance(0.5) ? { action: failing } : {}),
    };
  }
}

/**
 * Turns some modules' list outputs into matrices, and updates the modules that iterate over them.
 */
function makeMatrices(random: Prng, modules: ModuleSpec[]): void {
  const makers = new Set<number>();
  for (const [index, module] of modules.entries()) {
    const [count] = module.env[LIST_VARIABLE]?.split(' ') ?? [];
    if (count !== undefined && random.chance(0.4)) {
      makers.add(index);
      modules[index] = { ...module, env: { ...module.env, [LIST_VARIABLE]: `${count} matrix` } };
    }
    const { foreach } = module;
    if (foreach?.source.type !== 'value' || foreach.source.output !== 'list') continue;
    if (!makers.has(foreach.source.module)) continue;
    const source = { ...foreach.source, noted: true, matrix: true };
    modules[index] = { ...modules[index]!, foreach: { ...foreach, source } };
  }
}

function literalList(random: Prng): ForeachSource {
  return {
    type: 'list',
    values: Array.from({ length: drawCount(random) }, (_, at) =>
      at % 2 === 0 ? at : `value ${at}`,
    ),
  };
}

/**
 * Returns the outputs of a dependency that a `foreach` can iterate over. If the dependency itself
 * has `foreach`, its items' outputs together form a list.
 */
function listsOf({ foreach, files }: ModuleSpec, module: number): ForeachSource[] {
  const outputs = files?.outputs ?? [];
  return [
    { type: 'value', module, output: foreach === undefined ? 'list' : 'sum' },
    ...outputs.map(({ name }): ForeachSource => ({ type: 'files', module, output: name })),
  ];
}

/** Makes a dependency output a list. It occasionally omits the list, to test that failure. */
function tellList(random: Prng, modules: ModuleSpec[], need: number): void {
  const module = modules[need]!;
  if (module.env[LIST_VARIABLE] !== undefined || random.chance(0.03)) return;
  modules[need] = {
    ...module,
    env: {
      ...module.env,
      [LIST_VARIABLE]: `${drawCount(random)}${random.chance(0.3) ? ' text' : ''}`,
    },
  };
}

function drawCount(random: Prng): number {
  return random.chance(0.1) ? random.int(6, 20) : random.int(0, 5);
}

/**
 * Draws a CPU request: usually one slot, sometimes several, and sometimes half a slot so that more
 * modules than slots run at once.
 */
function drawCpu(random: Prng, { cpuMax }: PipelineMix): number {
  return random.pick([1, 1, 1, 1, 0.5, Math.min(2, cpuMax), random.int(1, cpuMax)]);
}

function drawKind(random: Prng, mix: PipelineMix): BehaviourKind {
  let draw = random.float();
  for (const [kind, rate] of [
    ['fail', mix.failRate],
    ['flaky', mix.flakyRate],
    ['hang', mix.hangRate],
    ['late', mix.lateRate],
  ] as const) {
    if (draw < rate) return kind;
    draw -= rate;
  }
  return 'ok';
}
