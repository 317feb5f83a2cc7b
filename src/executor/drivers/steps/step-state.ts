/** What the steps of one execution have produced so far, and the settings that follow for the next. */
import { delimiter } from 'node:path';
import type { StepResult } from '../../../core/lib/log-index.ts';
import { emptyHashRemark } from '../../../core/patterns/selection.ts';
import { SkeinError } from '../../../errors.ts';
import { describeUnsetStepOutputs } from '../../../pipeline/check/unset-values.ts';
import { evaluationCode } from '../../../pipeline/expressions/expressions.ts';
import {
  StepEvaluation,
  type FinishedStep,
  type StepContext,
} from '../../../pipeline/expressions/step-evaluation.ts';
import { DURATION_MS_MAX, NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { StepSpec } from '../../../records/steps.ts';
import { mergeEnvironments, type ModuleExpressionContext } from '../../shared/environment.ts';
import { STEP_PATH_BYTES_MAX, STEP_VALUES_BYTES_MAX } from '../../shared/limits.ts';
import { clipText } from '../../shared/tail.ts';
import { checkValues } from '../../shared/values.ts';
import { validValuesOf } from '../../workdir/output-file.ts';
import { hashWorkingFiles } from './hash-files.ts';
import type { StepExports, Texts } from './step-files.ts';

const MINUTE_MS = 60_000;
const EMPTY_HASHES_NAMED_MAX = 3;
const CONDITION_KEYS: readonly string[] = ['if', 'continue-on-error'];

/** The evaluated settings of a step that is about to run. */
export interface StepSettings {
  readonly env: Texts;
  /** The time limit, or 0 for none. */
  readonly timeoutMs: number;
}

export interface StepStateInit {
  readonly context: ModuleExpressionContext;
  /** The module's environment variables. */
  readonly env: Texts;
  /** The `PATH` of the node, or of the module's container. */
  readonly nodePath: string;
  readonly work: string;
  /** Aborts the hashing of files. */
  readonly signal: AbortSignal;
  readonly status: () => StepContext['status'];
}

export class StepState {
  readonly #init: StepStateInit;
  readonly #steps = new Map<string, FinishedStep>();
  /** The templates whose values were passed to a step or became output values. */
  readonly #used = new Set<string>();
  #outputs: Texts = {};
  #env: Texts;
  /** The directories that steps have added to `PATH`, latest first. */
  #path: readonly string[] = [];
  /** The size of the outputs and variables that steps have set, including replaced ones. */
  #valueBytes = 0;
  /** The results of `hashFiles()` for the current step, by its arguments as JSON text. */
  readonly #hashes = new Map<string, string>();
  /** A remark for each `hashFiles()` that matched nothing. */
  readonly #emptyHashes = new Set<string>();

  constructor(init: StepStateInit) {
    this.#init = init;
    this.#env = init.env;
  }

  /** Returns the step's name on one line. If it cannot be evaluated, it is shown as written. */
  async nameOf(step: StepSpec): Promise<string> {
    const name = await this.#evaluate(step, 'name', (each) => each.text(step.name)).catch(() => '');
    const line = (name.trim() || step.name).replaceAll(/\p{Cc}+/gu, ' ');
    return clipText(line.toWellFormed(), NAME_LENGTH_MAX);
  }

  /** Evaluates the step's `if`. Rejects with a SkeinError if that fails. */
  shouldRun(step: StepSpec): Promise<boolean> {
    return this.#evaluate(step, 'if', (each) => each.holds(step.condition));
  }

  /** Evaluates the step's `continue-on-error`. Rejects with a SkeinError if that fails. */
  mayFail(step: StepSpec): Promise<boolean> {
    return this.#evaluate(step, 'continue-on-error', (each) => {
      const text = each.text(step.continueOnError);
      if (/^(?:true|false)?$/i.test(text)) return text.toLowerCase() === 'true';
      throw new Error(`it must be true or false, but is "${text}"`);
    });
  }

  /** Rejects with a SkeinError if an expression cannot be evaluated. */
  async settingsOf(step: StepSpec): Promise<StepSettings> {
    const own = await this.#evaluate(step, 'env', (each) => each.env());
    const values = await this.#evaluate(step, 'run', (each) => textsOf(step.expressions, each));
    const timeoutMs = await this.#evaluate(step, 'timeout-minutes', (each) => {
      const text = each.text(step.timeoutMinutes);
      const ms = Math.ceil(Number(text) * MINUTE_MS);
      if (ms >= 0 && ms <= DURATION_MS_MAX) return ms;
      throw new Error(`it must be a number of minutes, but is "${text}"`);
    });
    for (const each of Object.values({ ...step.env, ...step.expressions })) this.#used.add(each);
    const env = mergeEnvironments([this.#env, own, values]);
    if (this.#path.length === 0) return { env, timeoutMs };
    const path = [...this.#path, env['PATH'] ?? this.#init.nodePath].filter((each) => each !== '');
    return { env: mergeEnvironments([env, { PATH: path.join(delimiter) }]), timeoutMs };
  }

  /**
   * Counts what a step passes on against the module's limits, beyond which later steps could not get
   * it in their environment.
   * @throws SkeinError MODULE_OUTPUT
   */
  admit({ outputs, env, path }: StepExports): void {
    const bytesOf = (texts: Iterable<string>): number => Buffer.byteLength([...texts].join('='));
    const valueBytes = this.#valueBytes + bytesOf([outputs, env].flatMap(Object.entries).flat());
    if (valueBytes > STEP_VALUES_BYTES_MAX)
      throw new SkeinError(
        'MODULE_OUTPUT',
        `the outputs and variables of the steps together take more than ${STEP_VALUES_BYTES_MAX} bytes: pass larger data in files`,
      );
    if (bytesOf(new Set([...path, ...this.#path])) > STEP_PATH_BYTES_MAX)
      throw new SkeinError(
        'MODULE_OUTPUT',
        `SKEIN_PATH: the added directories together take more than ${STEP_PATH_BYTES_MAX} bytes`,
      );
    this.#valueBytes = valueBytes;
  }

  /** Makes a finished step visible to the following ones. */
  record(id: string, outcome: StepResult, conclusion: StepResult, exports?: StepExports): void {
    this.#hashes.clear();
    if (id !== '') this.#steps.set(id, { outputs: exports?.outputs ?? {}, outcome, conclusion });
    if (exports === undefined) return;
    this.#outputs = { ...this.#outputs, ...exports.outputs };
    this.#env = mergeEnvironments([this.#env, exports.env]);
    this.#path = [...new Set([...exports.path.toReversed(), ...this.#path])];
  }

  /**
   * Returns the module's output values, and the first problem with them. A value that cannot be
   * evaluated is omitted, so that a failed module still passes on the others.
   */
  outputValues(templates: Texts): { readonly values: Texts; readonly problem: string } {
    const entries = Object.entries(templates);
    const values: Record<string, string> = entries.length === 0 ? { ...this.#outputs } : {};
    let problem = '';
    for (const [name, template] of entries) {
      try {
        values[name] = this.#evaluation({}, () => '').text(template);
        this.#used.add(template);
      } catch (error) {
        problem ||= `\`output-values\`: "${name}" cannot be evaluated: ${(error as Error).message}`;
      }
    }
    const checked = checkValues(values);
    if (checked.ok) return { values, problem };
    const hint = entries.length === 0 ? '; select the outputs to keep with `output-values`' : '';
    return { values: validValuesOf(Object.entries(values)), problem: checked.message + hint };
  }

  /** Returns a remark about the unset outputs and empty hashes that steps have used, or ''. */
  describeEmptyValues(): string {
    const steps = Array.from(
      this.#steps,
      ([id, { outputs, outcome }]) => [id, { outputs, result: outcome }] as const,
    );
    const unset = describeUnsetStepOutputs([...this.#used], Object.fromEntries(steps));
    const hashes = [...this.#emptyHashes].slice(0, EMPTY_HASHES_NAMED_MAX);
    return [unset, ...hashes].filter((remark) => remark !== '').join('; ');
  }

  /**
   * Expressions are evaluated synchronously, but hashing files must not block the supervisor. An
   * evaluation that needs a missing hash is therefore repeated once the hash is known.
   * @param key The step's key that is being evaluated, for the error message.
   */
  async #evaluate<T>(step: StepSpec, key: string, read: (each: StepEvaluation) => T): Promise<T> {
    try {
      for (;;) {
        const missing: (readonly string[])[] = [];
        const hashFiles = (patterns: readonly string[]): string => {
          const hash = this.#hashes.get(JSON.stringify(patterns));
          if (hash === undefined) missing.push(patterns);
          // In a condition, an empty hash is the usual test for a missing file.
          if (hash === '' && key !== 'if')
            this.#emptyHashes.add(emptyHashRemark(patterns, 'files'));
          return hash ?? '';
        };
        try {
          const result = read(this.#evaluation(step.env, hashFiles, CONDITION_KEYS.includes(key)));
          if (missing.length === 0) return result;
        } catch (error) {
          if (missing.length === 0) throw error;
        }
        const [patterns = []] = missing;
        const hash = await hashWorkingFiles(this.#init.work, patterns, this.#init.signal);
        this.#hashes.set(JSON.stringify(patterns), hash);
      }
    } catch (error) {
      const message = `the step's \`${key}\` cannot be evaluated: ${(error as Error).message}`;
      throw new SkeinError(evaluationCode(error), message, {}, { cause: error });
    }
  }

  /** @param isCondition Whether an output that is not set counts as empty. */
  #evaluation(
    own: Texts,
    hashFiles: (patterns: readonly string[]) => string,
    isCondition = false,
  ): StepEvaluation {
    const { context, status } = this.#init;
    const visible = Object.entries(this.#env).filter(([name]) => !name.startsWith('SKEIN_'));
    const env = Object.fromEntries(visible);
    return new StepEvaluation(
      {
        ...context,
        env,
        steps: this.#steps,
        status: status(),
        hashFiles,
        ...(isCondition && { completeNeeds: [] }),
      },
      own,
    );
  }
}

function textsOf(templates: Texts, evaluation: StepEvaluation): Texts {
  return Object.fromEntries(
    Object.entries(templates).map(([name, template]) => [name, evaluation.text(template)]),
  );
}
