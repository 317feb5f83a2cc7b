/** The private folder of one execution: inputs are put there before it begins, outputs are taken from it when it has ended. */
import { join } from 'node:path';
import { mkdir, rm } from 'node:fs/promises';
import { SOURCE_VARIABLE } from '../../../core/cell/spec/source.ts';
import { assert } from '../../../core/lib/assert.ts';
import { removeTree } from '../../disk/remove-tree.ts';
import type { JobTools } from './job.ts';
import { JobCaches } from '../hooks/caches.ts';
import { placeInputs, type Placement } from '../hooks/inputs.ts';
import { takeOutputs } from '../hooks/outputs.ts';
import { checkpointsOf, type Checkpoints, type CheckpointTools } from '../hooks/checkpoint.ts';
import type { CallHead, CallPlace, RunHead, TakenFile } from '../shared/messages.ts';
import {
  commandFolder,
  makeWorkFolder,
  removeWorkFolder,
  type WorkFolder,
} from '../workdir/working-directory.ts';

type FilesOfHead = Pick<
  CallHead | RunHead,
  'inputs' | 'outputs' | 'outputsOnFailure' | 'checkpoint' | 'caches'
>;

/** One for all: an error with its stack is costly to make, and hardly ever thrown. */
const ENDED = new DOMException('the execution has ended', 'AbortError');

export class JobFiles {
  readonly #id: number;
  readonly #head: FilesOfHead;
  readonly #tools: CheckpointTools & Pick<JobTools, 'onCached'>;
  readonly #over = new AbortController();
  readonly #caches: JobCaches;
  #folder: WorkFolder | undefined;
  #placement: Placement | undefined;
  #checkpoints: Checkpoints | undefined;
  /** While files are put there or taken away the folder stays. */
  #busy = false;

  constructor(id: number, head: FilesOfHead, tools: CheckpointTools & Pick<JobTools, 'onCached'>) {
    this.#id = id;
    this.#head = head;
    this.#tools = tools;
    this.#caches = new JobCaches(head.caches ?? [], join(tools.folder, `c${id}`), (cached) =>
      tools.onCached(id, cached),
    );
  }

  /** Whether `place` has anything to do. */
  get hasInputs(): boolean {
    return (
      this.#head.inputs.length > 0 || this.#head.checkpoint !== undefined || this.#caches.count > 0
    );
  }

  /** Whether `take` has anything to do. */
  get hasOutputs(): boolean {
    return this.#head.outputs.length > 0 || this.#caches.count > 0;
  }

  /** Path of the file behind SKEIN_OUTPUT. */
  get output(): string {
    return this.#made.output;
  }

  /** Where the command begins. */
  get work(): string {
    return this.#made.work;
  }

  /** A command that another program reads is in this file. */
  get script(): string {
    return join(this.#made.path, 'script');
  }

  get #made(): WorkFolder {
    assert(this.#folder !== undefined, 'the folder of an execution is made before it is used');
    return this.#folder;
  }

  /** Comes before all else. @param params JSON text. Throws file-system errors. */
  make(params: string): WorkFolder {
    this.#folder = makeWorkFolder(commandFolder(this.#tools.folder, this.#id), params);
    return this.#folder;
  }

  /** Throws file-system errors, SkeinError MODULE_INPUT, and an AbortError when the execution ends meanwhile. */
  place(): Promise<CallPlace> {
    return this.#during(async ({ inputs, work }) => {
      const over = this.#over.signal;
      this.#placement = await placeInputs(inputs, this.#head.inputs, over);
      const isWhole = await this.#caches.place(work, over);
      if (!isWhole) await this.#beginAnew(inputs, work, over);
      this.#checkpoints = checkpointsOf(this.#head.checkpoint, this.#id, work, this.#tools);
      await this.#checkpoints?.start(over);
      return {
        workDir: work,
        inputs: { ...this.#placement.variables, ...this.#caches.variables },
        checkpointDir: this.#checkpoints?.folder ?? '',
      };
    });
  }

  /** @returns a file of the store that the module wrote to; '' when there is none. */
  changed(): string {
    return this.#placement?.changed() ?? '';
  }

  /** Half of a cache would be worse than none: only what came with the run is in the work folder then. */
  async #beginAnew(inputs: string, work: string, over: AbortSignal): Promise<void> {
    await removeTree(work);
    await mkdir(work);
    const sources = this.#head.inputs.filter(({ variable }) => variable === SOURCE_VARIABLE);
    await placeInputs(inputs, sources, over);
  }

  /** After it succeeded. Throws OutputProblem, file-system errors; then nothing is left of what was taken. */
  async take(): Promise<readonly TakenFile[]> {
    await this.#during(({ work }) => this.#caches.keep(work, true));
    return this.#head.outputs.length === 0 ? [] : this.#take(true);
  }

  /** Its end is wanted at once: what later runs would find is not packed any more. */
  hurry(): void {
    this.#caches.hurry();
  }

  #take(isWhole: boolean): Promise<readonly TakenFile[]> {
    return this.#during(async ({ work }) => {
      const taken = join(this.#tools.folder, `t${this.#id}`);
      try {
        return await takeOutputs(work, this.#head.outputs, taken, isWhole);
      } catch (error) {
        await rm(taken, { recursive: true, force: true }).catch(() => undefined);
        throw error;
      }
    });
  }

  /** What there is of its outputs, of an execution that failed and whose pipeline asks for that. Never rejects: its failure is told in any case. */
  async takeOfFailure(): Promise<readonly TakenFile[]> {
    if (this.#folder === undefined) return [];
    await this.#during(({ work }) => this.#caches.keep(work, false));
    return this.#head.outputsOnFailure === true ? this.#take(false).catch(() => []) : [];
  }

  /** The execution has ended. @param isAbandoned nobody is left who knows its folder. */
  end(isAbandoned = false): void {
    this.#over.abort(ENDED);
    this.#checkpoints?.stop();
    if (this.#folder !== undefined && !this.#busy)
      removeWorkFolder(this.#folder.path, isAbandoned && !this.hasInputs);
  }

  async #during<T>(work: (folder: WorkFolder) => Promise<T>): Promise<T> {
    const folder = this.#made;
    this.#busy = true;
    try {
      return await work(folder);
    } finally {
      this.#busy = false;
      if (this.#over.signal.aborted) removeWorkFolder(folder.path);
    }
  }
}
