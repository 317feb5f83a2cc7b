/**
 * Generates a repository with a random GitHub Actions workflow.
 *
 * The generator avoids the cases in which act 0.2.87 departs from GitHub's manual ("Workflow syntax"
 * and "Contexts"), or in which GitHub itself is not deterministic:
 *
 * - act ignores `strategy.fail-fast`, so a matrix that can fail turns it off.
 * - act ignores a job's `continue-on-error`, so no job needs such a job.
 * - act ignores the filters of `on.push`, so there are none.
 * - The outputs of a matrix job depend on timing, so it has none.
 * - act adds `pipefail` to the default shell in later combinations of a matrix, so those steps have
 *   no failing pipe.
 * - act abandons the run when a reusable workflow fails, so one can fail only in the last stage.
 * - act leaves the outputs of a skipped job unevaluated, so they are opaque values.
 * - act lets a composite action's steps override its outputs and the `env` of the step that uses it,
 *   so these have different names.
 * - act passes a number input as a string, so it is only compared with numbers.
 */
import { stringify } from 'yaml';
import { Prng } from '../../../sim/kernel/prng.ts';
import type { Case } from '../case.ts';
import {
  comparison,
  condition,
  embed,
  GITHUB_VALUES,
  LOOSE_LITERALS,
  RESULT_LITERALS,
  template,
  variables,
  WORD_LITERALS,
  WORDS,
  type Value,
} from './expressions.ts';
import { dynamicMatrix, generateMatrix, type Matrix } from './matrix.ts';
import { DIRECTORIES, generateSteps, SHELLS, VARIABLES } from './steps.ts';

export interface GithubCase extends Case {
  readonly event: 'push' | 'workflow_dispatch';
  /** The inputs of the event, including those that have their default. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The jobs that have `continue-on-error`. */
  readonly tolerated: readonly string[];
}

const WORKFLOW = '.github/workflows/ci.yml';
const ACTION = '.github/actions/local';
const RUNNER = { 'runs-on': 'ubuntu-latest' };

const REFS: readonly Case['ref'][] = [
  { kind: 'branch', name: 'main' },
  { kind: 'branch', name: 'main' },
  { kind: 'branch', name: 'release/1.x' },
  { kind: 'branch', name: 'v1.2.0' },
  { kind: 'tag', name: 'v1.2.0' },
  { kind: 'tag', name: 'v2.0.0-rc1' },
];

const FLAG: Value = { path: 'inputs.flag', literals: ['true', 'false', "'true'", "'false'"] };
const WORD: Value = { path: 'inputs.word', literals: LOOSE_LITERALS };
const DISPATCH_VALUES: readonly Value[] = [
  FLAG,
  WORD,
  { ...FLAG, path: 'github.event.inputs.flag' },
  { path: 'inputs.level', literals: ["'low'", "'HIGH'"] },
  { path: 'inputs.count', literals: ['2', '10'], isNumeric: true },
];

export function generateCase(seed: number): GithubCase {
  return new Generator(new Prng(`github/${seed}`)).generate();
}

class Generator {
  readonly #random: Prng;
  readonly #files: Record<string, string> = { 'sub/deep/file': '' };
  readonly #jobs: Record<string, object> = {};
  readonly #needs: Record<string, string[]> = {};
  readonly #withOutput = new Set<string>();
  readonly #tolerated: string[] = [];
  readonly #isDispatch: boolean;
  readonly #values: readonly Value[];
  readonly #directory: string | undefined;

  constructor(random: Prng) {
    this.#random = random;
    this.#isDispatch = random.chance(0.4);
    this.#values = [...GITHUB_VALUES, ...(this.#isDispatch ? DISPATCH_VALUES : [])];
    this.#directory = this.#maybe(0.08, DIRECTORIES);
  }

  generate(): GithubCase {
    const random = this.#random;
    const count = random.pick([1, 2, 2, 3, 3, 4]);
    const hasReport = count > 1 && random.chance(0.3);
    for (let number = 1; number <= count; number++) {
      const id = `${random.pick(['j', 'job-', 'Job_'])}${number}`;
      const needs = this.#neededJobs().filter(() => random.chance(0.65));
      this.#needs[id] = needs;
      const isLast = number === count && !hasReport && needs.length === count - 1;
      const values = [...this.#values, ...needs.flatMap((job) => this.#valuesOf(job))];
      const head = {
        needs: needs.length > 1 ? needs : needs[0],
        if: random.chance(needs.length > 0 ? 0.6 : 0.15)
          ? this.#jobCondition(needs, values)
          : undefined,
      };
      this.#jobs[id] = {
        ...head,
        ...(random.chance(0.08) ? this.#caller(id, values, isLast) : this.#job(id, values)),
      };
    }
    if (hasReport) this.#addReport();
    const { on, inputs, params } = this.#trigger();
    this.#write(WORKFLOW, {
      on,
      env: variables(random, this.#values, VARIABLES),
      defaults: defaultsOf(this.#maybe(0.15, SHELLS), this.#directory),
      jobs: this.#jobs,
    });
    const event = this.#isDispatch ? 'workflow_dispatch' : 'push';
    return {
      files: this.#files,
      workflow: WORKFLOW,
      ref: random.pick(REFS),
      params: { ...params, github_event_name: event },
      needs: this.#needs,
      event,
      inputs,
      tolerated: this.#tolerated,
    };
  }

  #trigger(): Pick<GithubCase, 'inputs' | 'params'> & { readonly on: unknown } {
    const random = this.#random;
    if (!this.#isDispatch)
      return { on: random.pick(['push', ['push', 'pull_request']]), inputs: {}, params: {} };
    const declared = {
      flag: { type: 'boolean', default: random.chance(0.5) },
      word: { type: 'string', default: this.#maybe(0.7, WORDS) },
      level: { type: 'choice', options: ['low', 'high'], default: 'low' },
      count: { type: 'number', default: 2 },
    };
    const given = {
      flag: random.pick(['true', 'false']),
      word: random.pick(WORDS),
      level: 'high',
      count: '10',
    };
    const params = Object.fromEntries(Object.entries(given).filter(() => random.chance(0.5)));
    const defaults = Object.entries(declared).map(
      ([name, input]) => [name, String(input.default ?? '')] as const,
    );
    return {
      on: { workflow_dispatch: { inputs: declared } },
      inputs: { ...Object.fromEntries(defaults), ...params },
      params,
    };
  }

  #jobCondition(needs: readonly string[], values: readonly Value[]): string | boolean {
    const random = this.#random;
    if (needs.length === 0 || random.chance(0.85)) return condition(random, values);
    return `always() && ${random.pick(['', '!'])}contains(needs.*.result, ${random.pick(RESULT_LITERALS)})`;
  }

  #job(id: string, outer: readonly Value[]): object {
    const random = this.#random;
    const isDynamic = random.chance(0.03);
    const matrix = isDynamic
      ? this.#listedMatrix(id)
      : random.chance(0.22)
        ? generateMatrix(random)
        : undefined;
    const values = [...outer, ...(matrix?.values ?? []), ...(matrix?.values ?? [])];
    const lane = matrix === undefined ? id : `${id}[${matrix.label}]`;
    const hasCheckout = this.#directory !== undefined || random.chance(0.25);
    const mayFail = matrix?.command !== undefined || random.chance(0.8);
    const { steps, outputs } = generateSteps(random, {
      id,
      lane,
      values,
      mayFail,
      hasCheckout,
      isMatrix: matrix !== undefined,
      command: matrix?.command,
      action: hasCheckout && mayFail && random.chance(0.45) ? this.#action() : undefined,
    });
    const output = matrix === undefined && outputs.length > 0 ? random.pick(outputs) : undefined;
    if (output !== undefined) this.#withOutput.add(id);
    if (random.chance(0.06)) this.#tolerated.push(id);
    const env = random.chance(0.5) ? variables(random, values, VARIABLES) : undefined;
    return {
      ...(isDynamic && { needs: this.#needs[id] }),
      ...RUNNER,
      'continue-on-error': this.#tolerated.includes(id) || undefined,
      strategy: matrix && {
        'fail-fast': mayFail ? false : undefined,
        'max-parallel': this.#maybe(0.2, [1, 2]),
        matrix: matrix.definition,
      },
      env: matrix?.command === undefined ? env : { ...env, LANE: lane },
      defaults: defaultsOf(
        this.#maybe(0.15, SHELLS),
        this.#maybe(hasCheckout ? 0.25 : 0, DIRECTORIES),
      ),
      outputs: output === undefined ? undefined : { word: embed(output) },
      steps: [...(hasCheckout ? [{ uses: 'actions/checkout@v4' }] : []), ...steps],
    };
  }

  /** Adds a job that outputs a list, and returns a matrix over that list. */
  #listedMatrix(id: string): Matrix {
    const lister = `${id}list`;
    this.#needs[id]!.push(lister);
    this.#jobs[lister] = {
      ...RUNNER,
      outputs: { list: embed('steps.list.outputs.list') },
      steps: [
        {
          id: 'list',
          'working-directory': '.',
          run: `echo 'list=["red","blue"]' >> "$GITHUB_OUTPUT"`,
        },
      ],
    };
    return dynamicMatrix(lister);
  }

  /** Returns the `uses` of the composite action, which is written on first use. */
  #action(): string {
    const file = `${ACTION}/action.yml`;
    if (!Object.hasOwn(this.#files, file)) {
      const { steps, outputs } = generateSteps(this.#random, {
        id: 'action',
        lane: embed('inputs.lane'),
        values: [...GITHUB_VALUES, WORD, WORD],
        mayFail: true,
        hasCheckout: true,
        isComposite: true,
      });
      this.#write(file, {
        name: 'Local',
        description: 'A composite action',
        inputs: {
          lane: { description: 'The lane', required: true },
          word: { description: 'A word', default: this.#random.pick(WORDS) },
        },
        outputs: { shown: { description: 'A word', value: embed(outputs[0] ?? 'inputs.word') } },
        runs: { using: 'composite', steps },
      });
    }
    return `./${ACTION}`;
  }

  /** Returns a job that calls a reusable workflow of its own. */
  #caller(id: string, values: readonly Value[], mayFail: boolean): object {
    const random = this.#random;
    const inner = [...GITHUB_VALUES, FLAG, WORD, FLAG, WORD];
    const stepsOf = (name: string, visible: readonly Value[]): ReturnType<typeof generateSteps> =>
      generateSteps(random, {
        id: id + name,
        lane: `${id}[${name}]`,
        values: visible,
        mayFail,
        hasCheckout: false,
      });
    const first = stepsOf('first', inner);
    const later = [...inner, { path: 'needs.first.result', literals: RESULT_LITERALS }];
    const file = `.github/workflows/called-${id}.yml`;
    this.#write(file, {
      on: {
        workflow_call: {
          inputs: {
            flag: { type: 'boolean', default: random.chance(0.5) },
            word: { type: 'string', default: random.pick(WORDS) },
          },
          outputs: { word: { value: embed('jobs.first.outputs.word') } },
        },
      },
      env: variables(random, inner, VARIABLES),
      jobs: {
        first: {
          ...RUNNER,
          outputs: { word: embed(first.outputs[0] ?? 'inputs.word') },
          steps: first.steps,
        },
        second: random.chance(0.5)
          ? {
              needs: 'first',
              if: condition(random, later),
              ...RUNNER,
              steps: stepsOf('second', later).steps,
            }
          : undefined,
      },
    });
    this.#withOutput.add(id);
    const flag = random.pick([
      undefined,
      true,
      false,
      embed(comparison(random, random.pick(this.#values))),
    ]);
    const word = random.pick([undefined, random.pick(WORDS), `x${template(random, values)}`]);
    return { uses: `./${file}`, with: (flag ?? word) === undefined ? undefined : { flag, word } };
  }

  /** Adds a last job that shows the results and outputs of the others. */
  #addReport(): void {
    const needs = this.#neededJobs();
    if (needs.length === 0) return;
    const seen = needs.flatMap((job) => this.#valuesOf(job)).map(({ path }) => embed(path));
    this.#needs['report'] = needs;
    this.#jobs['report'] = {
      needs,
      if: 'always()',
      ...RUNNER,
      steps: [{ 'working-directory': '.', run: `echo 'report ${seen.join(',')}' >> "$TRACE"` }],
    };
  }

  /** Returns the jobs that a later job may need. */
  #neededJobs(): string[] {
    return Object.keys(this.#jobs).filter(
      (job) => Object.hasOwn(this.#needs, job) && !this.#tolerated.includes(job),
    );
  }

  #valuesOf(job: string): Value[] {
    const result = { path: `needs.${job}.result`, literals: RESULT_LITERALS };
    const output = { path: `needs.${job}.outputs.word`, literals: WORD_LITERALS, isOpaque: true };
    return this.#withOutput.has(job) ? [result, output] : [result];
  }

  #maybe<T>(probability: number, choices: readonly T[]): T | undefined {
    return this.#random.chance(probability) ? this.#random.pick(choices) : undefined;
  }

  #write(path: string, content: object): void {
    this.#files[path] = stringify(content, { lineWidth: 0, aliasDuplicateObjects: false });
  }
}

function defaultsOf(shell: string | undefined, directory: string | undefined): object | undefined {
  return (shell ?? directory) === undefined
    ? undefined
    : { run: { shell, 'working-directory': directory } };
}
