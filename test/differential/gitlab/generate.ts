/** Generates a small random `.gitlab-ci.yml` from a seed. */
import { stringify } from 'yaml';
import { Prng } from '../../../sim/kernel/prng.ts';
import type { Case } from '../case.ts';
import { drawPolicies, drawRules, drawWorkflowRules, VALUES, type Keys } from './conditions.ts';
import { drawArtifacts, Scripts } from './scripts.ts';

export interface GitLabCase extends Case {
  /** The workflow for gitlab-ci-local, which has `rules` for the keys that the tool ignores. */
  readonly referenceText: string;
  readonly played: readonly string[];
  readonly hasArtifacts: boolean;
}

/** This job of `referenceText` never runs. It is in the pipeline if `workflow:rules` allow a pipeline. */
export const WORKFLOW_PROBE = 'workflow-probe';

const REFS: readonly Case['ref'][] = [
  { kind: 'branch', name: 'main' },
  { kind: 'branch', name: 'main' },
  { kind: 'branch', name: 'Main' },
  { kind: 'branch', name: 'feature/Log-in' },
  { kind: 'branch', name: 'release-1.2' },
  { kind: 'tag', name: 'v1.2.0' },
  { kind: 'tag', name: 'v2.0.0-rc1' },
];
const MATRICES = [
  [{ OS: ['fast', 'slow'] }],
  [{ OS: ['fast', 'slow'], ARCH: 'arm' }],
  [
    { OS: 'fast', ARCH: 'x86' },
    { OS: 'slow', MODE: '1' },
  ],
];
/** Values of `NOTE`. No rule reads it, because gitlab-ci-local does not expand nested variables in rules. */
const NOTES = [
  'plain',
  '$MODE-x',
  '${LEVEL}_$CI_COMMIT_REF_NAME',
  '$OS/$UNDEFINED/',
  'pa$$word',
  '"a" `b` c; d',
  { value: '$MODE', expand: false },
  { value: 'v$LEVEL' },
];

interface Job {
  readonly name: string;
  /** The position of the job's stage. */
  readonly stage: number;
  readonly keys: Keys;
  /** What `rules` would say instead of `only` and `except`. */
  policyRules?: Keys[];
  /** The jobs that it waits for. */
  upstream: readonly Job[];
  conditional: boolean;
  mayBeManual: boolean;
}

export function generate(seed: number): GitLabCase {
  return new Generator(new Prng(`gitlab/${seed}`)).generate();
}

class Generator {
  readonly #random: Prng;
  readonly #scripts: Scripts;
  /** The top-level keys, including hidden jobs. */
  readonly #top: Keys = {};
  readonly #jobs: Job[] = [];
  readonly #hasArtifacts: boolean;
  readonly #numbered: boolean;
  #hasDotenv = false;

  constructor(random: Prng) {
    this.#random = random;
    this.#hasArtifacts = random.chance(0.3);
    this.#numbered = random.chance(0.08);
    this.#scripts = new Scripts(random, this.#numbered);
  }

  generate(): GitLabCase {
    const random = this.#random;
    const stages = this.#drawTop();
    const positions = Array.from({ length: random.int(2, 5) }, (_, at) =>
      at < 2 ? at : random.int(0, 2),
    );
    for (const stage of positions.toSorted((a, b) => a - b)) this.#drawJob(stage, stages[stage]!);
    this.#useOuterStage();
    const needs = Object.fromEntries(
      this.#jobs.map(({ name, upstream }) => [
        name,
        // Later jobs do not wait for an optional manual job.
        upstream.filter((job) => !job.mayBeManual).map((job) => job.name),
      ]),
    );
    // The order in the file must not matter.
    const jobs = random.shuffle(this.#jobs);
    for (const job of jobs) this.#factorOut(job);
    const workflow = '.gitlab-ci.yml';
    const document = {
      ...this.#top,
      ...Object.fromEntries(jobs.map((job) => [job.name, job.keys])),
    };
    return {
      files: { [workflow]: toYaml(document) },
      workflow,
      ref: random.pick(REFS),
      params: {},
      needs,
      referenceText: toYaml({ ...document, ...this.#referenceJobs() }),
      played: jobs.filter((job) => job.mayBeManual && random.chance(0.5)).map(({ name }) => name),
      hasArtifacts: this.#hasArtifacts,
    };
  }

  /** Draws the top-level keys, and returns the names of three stages. */
  #drawTop(): string[] {
    const [random, top] = [this.#random, this.#top];
    const custom = random.chance(0.5);
    const stages = custom ? ['prepare', 'check', 'ship'] : ['build', 'test', 'deploy'];
    if (custom) top['stages'] = [...stages, ...(random.chance(0.3) ? ['unused'] : [])];
    top['variables'] = { MODE: random.pick(VALUES), ...this.#drawVariables(0.6) };
    if (random.chance(0.2)) top['workflow'] = { rules: drawWorkflowRules(random) };
    const defaults = {
      ...(random.chance(0.25) && { before_script: this.#scripts.before('default-before') }),
      ...(random.chance(0.15) && { after_script: this.#scripts.after('default-after') }),
    };
    if (Object.keys(defaults).length > 0)
      Object.assign(top, random.chance(0.75) ? { default: defaults } : defaults);
    return stages;
  }

  #drawVariables(probability: number): Keys {
    const random = this.#random;
    return {
      ...(random.chance(probability) && { MODE: random.pick(VALUES) }),
      ...(random.chance(probability) && { LEVEL: random.pick([0, 1, '1.0', '', 'fast']) }),
      ...(random.chance(probability) && { NOTE: random.pick(NOTES) }),
    };
  }

  #drawJob(stage: number, stageName: string): void {
    const random = this.#random;
    const name = `job-${'abcde'[this.#jobs.length]}`;
    const keys: Keys = stageName === 'test' && random.chance(0.5) ? {} : { stage: stageName };
    const job: Job = { name, stage, keys, upstream: [], conditional: false, mayBeManual: false };
    const variables = this.#drawVariables(0.2);
    if (Object.keys(variables).length > 0) keys['variables'] = variables;
    if (this.#numbered && stage === 1) keys['parallel'] = 2;
    else if (random.chance(0.12)) keys['parallel'] = { matrix: random.pick(MATRICES) };
    if (random.chance(0.08))
      keys['inherit'] = random.pick([
        { default: false },
        { default: ['before_script'] },
        { variables: false },
        { variables: ['MODE', 'NOTE'] },
      ]);
    this.#drawConditions(job);
    this.#drawNeeds(job);
    this.#drawScripts(job);
    this.#jobs.push(job);
  }

  /** May move the first or last stage to `.pre` or `.post`. GitLab runs those only if another stage has a job. */
  #useOuterStage(): void {
    if (!this.#jobs.some(({ stage, conditional }) => stage === 1 && !conditional)) return;
    for (const [position, name] of [
      [0, '.pre'],
      [2, '.post'],
    ] as const)
      if (this.#random.chance(0.12))
        for (const { stage, keys } of this.#jobs) if (stage === position) keys['stage'] = name;
  }

  #drawConditions(job: Job): void {
    const [random, { keys }] = [this.#random, job];
    if (random.chance(job.stage === 0 ? 0.1 : 0.35))
      keys['when'] = random.pick([
        'always',
        'always',
        'on_failure',
        'on_failure',
        'manual',
        'manual',
        'on_success',
      ]);
    if (random.chance(0.25))
      keys['allow_failure'] = random.pick([
        true,
        true,
        false,
        { exit_codes: 3 },
        { exit_codes: [1, 42] },
      ]);
    const names = ['MODE', 'MODE', 'LEVEL', ...(hasMatrix(job) ? ['OS', 'OS'] : [])];
    const rules = random.chance(0.35) ? drawRules(random, names) : undefined;
    if (rules !== undefined) keys['rules'] = rules;
    else if (random.chance(0.15)) {
      const policies = drawPolicies(random, names);
      Object.assign(keys, policies.keys);
      job.policyRules = policies.rules;
    }
    job.conditional = rules !== undefined || job.policyRules !== undefined;
    job.mayBeManual = [keys, ...(rules ?? [])].some(({ when }) => when === 'manual');
  }

  /** A job that rules may remove is needed with `optional`, because GitLab would otherwise reject the pipeline. */
  #drawNeeds(job: Job): void {
    const random = this.#random;
    const some = (jobs: readonly Job[]): Job[] => jobs.filter(() => random.chance(0.65));
    if (this.#jobs.length > 0 && random.chance(0.35)) {
      job.upstream = some(this.#jobs);
      job.keys['needs'] = job.upstream.map(({ name, conditional }) => {
        const options = {
          ...(conditional && { optional: true }),
          ...(this.#hasArtifacts && random.chance(0.25) && { artifacts: false }),
        };
        return Object.keys(options).length === 0 ? name : { job: name, ...options };
      });
      return;
    }
    job.upstream = this.#jobs.filter(({ stage }) => stage < job.stage);
    if (this.#hasArtifacts && random.chance(0.25))
      job.keys['dependencies'] = some(job.upstream).map(({ name }) => name);
  }

  #drawScripts(job: Job): void {
    const [random, scripts, { keys }] = [this.#random, this.#scripts, job];
    if (random.chance(0.15))
      keys['before_script'] = random.chance(0.2) ? [] : scripts.before('before');
    let writes: string[] = [];
    // Whether later jobs get the artifacts of an optional manual job depends on when it is played.
    if (this.#hasArtifacts && !job.mayBeManual && job.stage < 2 && random.chance(0.75)) {
      const dotenv = !this.#hasDotenv && keys['parallel'] === undefined && random.chance(0.45);
      this.#hasDotenv ||= dotenv;
      ({ artifacts: keys['artifacts'], writes } = drawArtifacts(random, job.name, dotenv));
      // gitlab-ci-local deletes the files that `script` wrote before it runs `after_script`.
      keys['after_script'] = [];
    } else if (random.chance(0.15)) keys['after_script'] = scripts.after('after');
    const mayFail = random.chance(keys['allow_failure'] === undefined ? 0.22 : 0.7);
    const script = scripts.main(writes, mayFail, hasMatrix(job));
    keys['script'] = script.length === 1 && random.chance(0.3) ? script[0] : script;
  }

  /** Moves some keys of a job into hidden jobs, which it reaches through `!reference` or `extends`. */
  #factorOut({ name, keys }: Job): void {
    const [random, top] = [this.#random, this.#top];
    for (const key of ['script', 'rules', 'variables']) {
      const value = keys[key];
      if (value === undefined || !random.chance(0.12)) continue;
      const hidden = `.${name}-${key}`;
      const reference = `!reference [${hidden}, ${key}]`;
      const split = Array.isArray(value) && random.chance(0.7);
      top[hidden] = { [key]: split ? value.slice(0, 1) : value };
      keys[key] = split ? [reference, ...value.slice(1)] : reference;
    }
    if (!random.chance(0.25)) return;
    // A later parent replaces the script of an earlier one, and their variables are merged.
    const base: Keys = { script: [this.#scripts.mark('overridden')] };
    if (typeof keys['variables'] !== 'string') base['variables'] = { LEVEL: 'base' };
    const parent: Keys = {};
    for (const [key, value] of Object.entries(keys)) {
      if (key === 'only' || key === 'except' || random.chance(0.5)) continue;
      parent[key] = value;
      delete keys[key];
    }
    const chained = random.chance(0.5) || Object.keys(parent).length === 0;
    top[`.${name}-base`] = base;
    top[`.${name}-parent`] = chained ? { extends: `.${name}-base`, ...parent } : parent;
    keys['extends'] = chained ? `.${name}-parent` : [`.${name}-base`, `.${name}-parent`];
  }

  /** Returns the jobs that differ in the workflow for gitlab-ci-local. */
  #referenceJobs(): Keys {
    const jobs: Keys = {};
    for (const { name, keys, policyRules } of this.#jobs)
      if (policyRules !== undefined)
        jobs[name] = { ...keys, only: undefined, except: undefined, rules: policyRules };
    const workflow = this.#top['workflow'] as { rules: Keys[] } | undefined;
    if (workflow === undefined) return jobs;
    const rules = workflow.rules.map((rule) => ({
      if: rule['if'],
      when: rule['when'] === 'never' ? 'never' : 'manual',
    }));
    return { ...jobs, [WORKFLOW_PROBE]: { stage: '.post', script: ['exit 1'], rules } };
  }
}

function hasMatrix({ keys }: Job): boolean {
  return typeof keys['parallel'] === 'object';
}

function toYaml(document: Keys): string {
  const text = stringify(document, { lineWidth: 0, aliasDuplicateObjects: false, version: '1.1' });
  return text.replaceAll(/"(!reference [^"]*)"/g, '$1');
}
