/** Compiles tasks and their inputs into run specifications. */
import { FOREACH_ITEMS_MAX } from '../core/cell/spec/limits.ts';
import type { RunSpec } from '../core/cell/spec/types.ts';
import { getOrCreate } from '../core/lib/collections/get-or-create.ts';
import { SkeinError } from '../errors.ts';
import type { DefinedPipeline } from '../pipeline/builder.ts';
import { runWarnings } from '../pipeline/check/warnings.ts';
import { compileRun } from '../pipeline/compile/compile.ts';
import { bundleFiles } from '../pipeline/compile/function-files.ts';
import type { BlobPlace } from '../pipeline/files/params/param-files.ts';
import { isLargeInput } from '../pipeline/jobs/text-input.ts';
import { loadPipeline } from '../pipeline/load.ts';
import type { Params } from '../pipeline/params/spec.ts';
import { warnProcess } from '../terminal/process-warning.ts';
import { definitionOf, isMappable } from './definition.ts';
import { INPUT_PARAM } from './names.ts';
import { pipelineOf } from './pipeline.ts';
import type { AnyTask } from './types.ts';
import { encode } from './values/encode.ts';

/** A task is compiled again after this time, because nodes delete uploads that no run uses. */
const TEMPLATE_AGE_MS_MAX = 60_000;

/** Matches a pipeline, as JSON, that may read its input or any files when it is compiled. */
const READS_AT_SUBMISSION = /"source":(?!false)|"env-file":|share:|\$\{\{(?! needs\[)/;

/** A compiled run that lacks only its input. */
interface Template {
  readonly spec: Promise<RunSpec>;
  readonly expiresAt: number;
}

export class TaskCompiler {
  readonly #place: BlobPlace;
  /** Each task is bundled once, so that a running program does not pick up edits of its code. */
  readonly #bundles = new WeakMap<AnyTask, ReturnType<typeof bundleFiles>>();
  readonly #templates = {
    text: new WeakMap<AnyTask, Template>(),
    items: new WeakMap<AnyTask, Template>(),
  };
  /** The warnings of each task's latest compilation, which the next one does not repeat. */
  readonly #warnings = new WeakMap<AnyTask, readonly string[]>();

  constructor(place: BlobPlace) {
    this.#place = place;
  }

  /** Compiles a run of a task and all that it needs. */
  async run(task: AnyTask, input: unknown): Promise<RunSpec> {
    const text = encode(input, 'input');
    if (isLargeInput(text)) {
      const pipeline = pipelineOf(definitionOf(task), 'file');
      const { cid, size } = await this.#place.putBytes(Buffer.from(text));
      return this.#compile(task, pipeline, {
        [INPUT_PARAM]: { kind: 'file', cid, size, name: 'input.txt', count: 1 },
      });
    }
    const params = input === undefined ? {} : { [INPUT_PARAM]: text };
    const spec = await this.withoutInput(task);
    if (spec === undefined) return this.#compile(task, pipelineOf(definitionOf(task)), params);
    return { ...spec, params: { ...spec.params, ...params } };
  }

  /** Returns the run that all small inputs of a task share, if there is one. */
  async withoutInput(task: AnyTask): Promise<RunSpec | undefined> {
    const spec = await this.#template(task, 'text');
    if (spec === undefined) return undefined;
    const { [INPUT_PARAM]: _default, ...params } = spec.params;
    return { ...spec, params };
  }

  /** Compiles one run that calls a task with each input. */
  async map(task: AnyTask, inputs: readonly unknown[]): Promise<RunSpec> {
    if (!isMappable(task))
      throw new SkeinError(
        'PIPELINE_INVALID',
        `task "${task.name}" has dependencies or a condition, so each input needs its own run; call run for each one`,
      );
    if (inputs.length > FOREACH_ITEMS_MAX)
      throw new SkeinError(
        'REQUEST_TOO_LARGE',
        `the map has ${inputs.length} inputs; the limit is ${FOREACH_ITEMS_MAX}`,
      );
    const values = Array.from(inputs, (input, index) => encode(input, `inputs[${index}]`));
    const spec = await (this.#template(task, 'items') ??
      this.#compile(task, pipelineOf(definitionOf(task), 'items')));
    // The items bypass the compiler, which would take `${{` in them for an expression.
    const mapped = spec.modules[0]!;
    const foreach = { ...mapped.foreach!, source: { type: 'list' as const, values } };
    return { ...spec, modules: spec.modules.with(0, { ...mapped, foreach }) };
  }

  /** Makes the next run of a task upload its files again. Its code stays the same. */
  forgetUploads(task: AnyTask): void {
    for (const templates of Object.values(this.#templates)) templates.delete(task);
  }

  /** Returns undefined if each run of the task must be compiled. */
  #template(task: AnyTask, form: 'text' | 'items'): Promise<RunSpec> | undefined {
    const templates = this.#templates[form];
    const known = templates.get(task);
    if (known !== undefined && Date.now() < known.expiresAt) return known.spec;
    const pipeline = pipelineOf(definitionOf(task), form);
    if (READS_AT_SUBMISSION.test(JSON.stringify(pipeline.definition))) return undefined;
    const spec = this.#compile(task, pipeline);
    templates.set(task, { spec, expiresAt: Date.now() + TEMPLATE_AGE_MS_MAX });
    spec.catch(() => templates.delete(task));
    return spec;
  }

  async #compile(task: AnyTask, defined: DefinedPipeline, params: Params = {}): Promise<RunSpec> {
    const pipeline = await loadPipeline(defined);
    const bundling = getOrCreate(this.#bundles, task, () => bundleFiles(pipeline));
    bundling.catch(() => this.#bundles.delete(task));
    const doubts: string[] = [];
    const spec = await compileRun(pipeline, params, {
      place: this.#place,
      bundles: await bundling,
      onDoubt: (doubt) => void doubts.push(doubt),
    });
    const warned = this.#warnings.get(task) ?? [];
    const warnings = runWarnings(spec, doubts);
    for (const warning of warnings) if (!warned.includes(warning)) warnProcess(warning);
    this.#warnings.set(task, warnings);
    return spec;
  }
}
