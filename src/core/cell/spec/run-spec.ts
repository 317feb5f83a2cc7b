/**
 * The reducer's validation of a run spec. src/pipeline has already checked it with better messages.
 * This check protects the state from anything that a peer may propose: the spec must be in range,
 * bounded, acyclic and unchanged by encoding.
 */
import { requiredNodeName } from './builtin-tools.ts';
import { isTaskModule } from './task-modules.ts';
import type { ErrorCode } from '../../../errors.ts';
import { filesOfParam, inputsProblem } from './files/files.ts';
import { foreachProblem, itemNameProblem, runsOnEveryNode } from './lists/foreach-spec.ts';
import { isOwnKey } from './policy.ts';
import { jsonProblem, jsonText } from '../../lib/json-text.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { moduleTemplate } from '../../../records/module.ts';
import { runRest } from '../../../records/run.ts';
import {
  ENTRIES_PER_RECORD_MAX,
  ENV_VALUE_LENGTH_MAX,
  MODULES_PER_RUN_MAX,
  NAME_LENGTH_MAX,
  NEEDS_PER_MODULE_MAX,
  NEEDS_PER_RUN_MAX,
  SPEC_TEXT_LENGTH_MAX,
} from './limits.ts';
import { childrenInSlices, orderInSlices, type Children } from './needs.ts';
import { checkOf, Problem, TextCheck } from './record-check.ts';
import type { ModuleFiles, ModulePolicy, ModuleSpec, RunSpec } from './types.ts';
import { kindOf, workerTypeOf } from '../../../records/actions.ts';
import { EVENT_NAME } from '../../../records/automation/wait.ts';
import { WAITS_PER_RUN_MAX } from '../../../records/automation/wait-limits.ts';
import { shareInputsProblem } from './shares/share-inputs.ts';
import { independentRowsProblem } from './lists/independent-rows.ts';

/** Checking a module costs 50 `Slice` steps, plus one per 16 characters of text. */
const MODULE_STEPS = 50;
const TEXT_PER_STEP = 16;

export interface SpecProblem {
  readonly code: ErrorCode;
  readonly message: string;
}

const moduleCheck = checkOf(moduleTemplate);
const restCheck = checkOf(runRest);
/** The length of the text of each valid module of a task, which many runs may share. */
const checkedTasks = new WeakMap<ModuleSpec, number>();

/** Tracks the totals of a run while its spec is checked. */
class SpecCheck extends TextCheck {
  needs = 0;
  readonly #modules: number;
  /**
   * Detects a dependency that is listed twice. Entry `i` is 1 plus the position of the last checked
   * module that depends on module `i`.
   */
  readonly #neededBy: Int32Array;
  /** The last module whose template was checked, and the length of that template's text. */
  #checked: { readonly module: ModuleSpec; readonly length: number } | undefined;

  constructor(modules: number) {
    super();
    this.#modules = modules;
    this.#neededBy = new Int32Array(Math.min(modules, MODULES_PER_RUN_MAX));
  }

  name(value: string, what: string): void {
    if (value === '') throw new Problem('PIPELINE_INVALID', `${what} is empty`);
    this.text(value, NAME_LENGTH_MAX, what);
  }

  record(values: Readonly<Record<string, string>>, lengthMax: number, what: string): void {
    const keys = Object.keys(values);
    if (keys.length > ENTRIES_PER_RECORD_MAX)
      throw new Problem(
        'LIMIT_EXCEEDED',
        `${what} has more than ${ENTRIES_PER_RECORD_MAX} entries`,
      );
    for (const key of keys) {
      this.name(key, `a name in ${what}`);
      this.text(values[key]!, lengthMax, `${what} ${key}`);
    }
  }

  /**
   * Validates the bundles. A blob bundle must be keyed by its own CID, because nodes cache bundles
   * by that key.
   */
  bundles(bundles: RunSpec['bundles']): void {
    const names = Object.keys(bundles);
    if (names.length > ENTRIES_PER_RECORD_MAX)
      throw new Problem(
        'LIMIT_EXCEEDED',
        `the run has more than ${ENTRIES_PER_RECORD_MAX} bundles`,
      );
    for (const name of names) {
      this.name(name, 'the name of a bundle');
      const bundle = bundles[name]!;
      if (typeof bundle === 'string') {
        this.text(bundle, SPEC_TEXT_LENGTH_MAX, `bundle ${name}`);
        continue;
      }
      // A bundle that is stored inline in the log has no blob.
      const blob = filesOfParam(bundles, name);
      if (
        blob === undefined ||
        blob.kind !== 'file' ||
        blob.share !== undefined ||
        blob.cid !== name
      )
        throw new Problem(
          'PIPELINE_INVALID',
          `bundle ${name} must be inline text, or a blob whose CID is that name`,
        );
    }
  }

  /** Validates a module's fields, apart from its name and dependencies. */
  template(module: ModuleSpec): void {
    const checked = this.#checked;
    if (checked !== undefined && sharesTemplate(module, checked.module))
      return this.count(checked.length);
    const length = checkedTasks.get(module);
    if (length !== undefined) return this.count(length);
    const before = this.length;
    moduleCheck(module, this, ` of module ${module.name}`);
    const contradiction = contradictionIn(module);
    if (contradiction !== '')
      throw new Problem('PIPELINE_INVALID', `module ${module.name} ${contradiction}`);
    this.#checked = { module, length: this.length - before };
    if (isTaskModule(module)) checkedTasks.set(module, this.#checked.length);
  }

  *needsOf({ name, needs }: ModuleSpec, index: number, slice: Slice): Generator<undefined, void> {
    this.needs += needs.length;
    if (needs.length > NEEDS_PER_MODULE_MAX || this.needs > NEEDS_PER_RUN_MAX) {
      throw new Problem(
        'LIMIT_EXCEEDED',
        `module ${name}: too many dependencies; the limit is ${NEEDS_PER_MODULE_MAX} per module and ${NEEDS_PER_RUN_MAX} per run`,
      );
    }
    let twice = false;
    for (const need of needs) {
      if (!Number.isInteger(need) || need < 0 || need >= this.#modules)
        throw new Problem(
          'PIPELINE_INVALID',
          `module ${name} needs module number ${need}, which does not exist`,
        );
      twice ||= this.#neededBy[need] === index + 1;
      this.#neededBy[need] = index + 1;
      if (slice.spent(1)) yield undefined;
    }
    if (twice) throw new Problem('PIPELINE_INVALID', `module ${name} lists a dependency twice`);
  }
}

/** Whether two modules hold the same objects, as they do if they were decoded from one template. */
function sharesTemplate(a: ModuleSpec, b: ModuleSpec): boolean {
  let fields = 0;
  for (const key in a) {
    const field = key as keyof ModuleSpec;
    if (field === 'name' || field === 'needs') continue;
    if (a[field] !== b[field] || a[field] === undefined) return false;
    fields += 1;
  }
  return fields === Object.keys(b).length - 2;
}

/**
 * Checks the rules that involve several fields of one module.
 * @returns The text that follows "module NAME" in the error message, or '' if the module is valid.
 */
function contradictionIn(module: ModuleSpec): string {
  const { action, policy, effectful, cache, checkpoint, files } = module;
  const { cacheable, hasFiles } = kindOf(action);
  if (module.wait !== undefined) return contradictionInWait(module);
  const unsupported = workerTypeOf(action) === undefined ? undefined : unsupportedByWorkers(module);
  if (unsupported !== undefined) return `is for HTTP workers, so it cannot have \`${unsupported}\``;
  const movable = runsOnEveryNode(module) ? unsupportedOnEveryNode(module) : undefined;
  if (movable !== undefined) return `runs on every node, so it cannot have \`${movable}\``;
  if (cache === true && !cacheable)
    return 'cannot be cached, because the code of a registered function is unknown';
  if (!hasFiles) {
    if (checkpoint !== undefined)
      return 'has a checkpoint, which registered functions do not support';
    if (files !== undefined)
      return 'has input or output files, which registered functions do not support';
  }
  if (module.strictCache === true && cache !== true) return 'has `strictCache` without `cache`';
  if (cache === true && effectful) return 'is effectful, so it cannot be cached';
  if (checkpoint !== undefined && !isFolder(checkpoint.folder))
    return `has a checkpoint in ${JSON.stringify(checkpoint.folder)}, which is not a subdirectory of the working directory`;
  if (checkpoint !== undefined && !Number.isInteger(checkpoint.everyMs))
    return 'has a checkpoint interval that is not a whole number of milliseconds';
  if (files !== undefined && hasNameTwice(files)) return 'names an input or an output twice';
  return policy === undefined ? '' : contradictionOf(policy, effectful);
}

/** Returns the first key of a module that an HTTP worker cannot honour. */
function unsupportedByWorkers(module: ModuleSpec): string | undefined {
  const { policy, requires } = module;
  const isUsed = {
    effectful: module.effectful,
    limit: (policy?.limits.length ?? 0) > 0,
    hedge: (policy?.hedgeFactor ?? 0) !== 0,
    cache: module.cache === true || module.caches !== undefined,
    checkpoint: module.checkpoint !== undefined,
    secrets: module.secrets !== undefined,
    container: (module.container ?? module.serviceContainers) !== undefined,
    sandbox: module.sandbox === true,
    packages: module.packages !== undefined,
    'requires.gpu': requires.gpu !== undefined,
    'requires.tools': Object.keys(requires.tools).length > 0,
    'requires.os': requires.os.length > 0,
    'requires.arch': requires.arch.length > 0,
  };
  return Object.entries(isUsed).find(([, used]) => used)?.[0];
}

/** Returns the first key that would let one node's work stand in for another's. */
function unsupportedOnEveryNode(module: ModuleSpec): string | undefined {
  const isUsed = {
    worker: workerTypeOf(module.action) !== undefined,
    cache: module.cache === true,
    hedge: (module.policy?.hedgeFactor ?? 0) !== 0,
    checkpoint: module.checkpoint !== undefined,
    affinity: module.affinity !== undefined,
    'requires.node': requiredNodeName(module.requires) !== undefined,
  };
  return Object.entries(isUsed).find(([, used]) => used)?.[0];
}

function contradictionInWait({ wait, foreach, files, cache, effectful }: ModuleSpec): string {
  if (foreach !== undefined) return 'has `wait`, so it cannot have `foreach` or a matrix';
  if (files !== undefined || cache === true || effectful)
    return 'has `wait`, so it cannot have files, be cached or be effectful';
  if (wait?.approvers !== undefined && (wait.kind !== 'approval' || wait.approvers.length === 0))
    return 'has `approvers`, so it must be an approval and name at least one';
  return wait?.kind === 'event' && !EVENT_NAME.test(wait.event) ? 'has an invalid event name' : '';
}

function contradictionOf({ limits, hedgeFactor }: ModulePolicy, effectful: boolean): string {
  if (limits.some(({ key }) => isOwnKey(key)))
    return 'has a limit whose key begins with a control character';
  if (limits.length > 1 && new Set(limits.map(({ key }) => key)).size !== limits.length)
    return 'names a limit twice';
  if (hedgeFactor === 0) return '';
  if (effectful) return 'is effectful, so it cannot be hedged';
  return limits.length > 0 ? 'has a mutex or a limit, so it cannot be hedged' : '';
}

function isFolder(folder: string): boolean {
  const parts = folder.split('/');
  return !/[\\\0]/.test(folder) && !parts.some((part) => ['', '.', '..'].includes(part));
}

function hasNameTwice({ inputs, outputs }: ModuleFiles): boolean {
  // The outputs of several modules may share one input directory.
  const gathered = inputs.filter((input) => 'module' in input).map(({ variable }) => variable);
  const others = inputs.filter((input) => !('module' in input)).map(({ variable }) => variable);
  const variables = [...new Set(gathered), ...others];
  const names = new Set([
    ...variables.map((variable) => `input ${variable}`),
    ...outputs.map(({ name }) => `output ${name}`),
  ]);
  return names.size !== variables.length + outputs.length;
}

function* checkAll(spec: RunSpec, slice: Slice): Generator<undefined, Children> {
  const check = new SpecCheck(spec.modules.length);
  check.name(spec.name, 'the name of the pipeline');
  if (spec.modules.length === 0) throw new Problem('PIPELINE_INVALID', 'the run has no modules');
  if (spec.modules.length > MODULES_PER_RUN_MAX)
    throw new Problem(
      'LIMIT_EXCEEDED',
      `the run has ${spec.modules.length} modules; the limit is ${MODULES_PER_RUN_MAX}`,
    );
  const problem = jsonProblem(spec.params);
  if (problem !== undefined) throw new Problem('PARAM_INVALID', `params: ${problem}`);
  check.text(jsonText(spec.params), SPEC_TEXT_LENGTH_MAX, 'params');
  check.record(spec.env, ENV_VALUE_LENGTH_MAX, 'env');
  check.bundles(spec.bundles);
  restCheck(spec, check, '');
  if (spec.concurrency?.cancelInProgress === true && spec.concurrency.queue === 'max')
    throw new Problem(
      'PIPELINE_INVALID',
      'concurrency cannot combine cancel-in-progress with queue: max',
    );
  const names = new Set<string>();
  for (const [index, module] of spec.modules.entries()) {
    check.name(module.name, 'the name of a module');
    if (module.needs.length > 0) yield* check.needsOf(module, index, slice);
    const before = check.length;
    check.template(module);
    const wrong =
      inputsProblem(spec, module) ||
      foreachProblem(spec, module) ||
      shareInputsProblem(spec, module);
    if (wrong !== '') throw new Problem('PIPELINE_INVALID', wrong);
    names.add(module.name);
    if (names.size <= index)
      throw new Problem('PIPELINE_INVALID', `two modules are named ${module.name}`);
    if (slice.spent(MODULE_STEPS + (check.length - before) / TEXT_PER_STEP)) yield undefined;
  }
  if (spec.modules.filter(({ wait }) => wait !== undefined).length > WAITS_PER_RUN_MAX)
    throw new Problem(
      'PIPELINE_INVALID',
      `a run may have at most ${WAITS_PER_RUN_MAX} modules with \`wait\``,
    );
  const clash = itemNameProblem(spec.modules) || independentRowsProblem(spec);
  if (clash !== '') throw new Problem('PIPELINE_INVALID', clash);
  const children = yield* childrenInSlices(spec.modules, slice);
  const order = yield* orderInSlices(spec.modules, slice, children);
  if (order.length !== spec.modules.length)
    throw new Problem('PIPELINE_INVALID', 'the dependencies form a cycle');
  return children;
}

/** Returns why a spec cannot become a run, or undefined if it is valid. */
export function specProblem(spec: RunSpec): SpecProblem | undefined {
  const checked = runToCompletion((slice) => checkInSlices(spec, slice));
  return 'code' in checked ? checked : undefined;
}

/**
 * Validates a spec in slices.
 * @returns The dependency graph, which the check builds anyway, or why the spec is invalid.
 */
export function* checkInSlices(
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, SpecProblem | Children> {
  try {
    return yield* checkAll(spec, slice);
  } catch (error) {
    if (error instanceof Problem) return { code: error.code, message: error.message };
    throw error;
  }
}
