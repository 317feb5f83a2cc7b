/** Reads what decides whether and when each job runs: its stage, variables and rules. */
import { NAME_LENGTH_MAX } from '../../pipeline/limits.ts';
import type { InputEntry, InputMap, InputNode } from '../../pipeline/text/input.ts';
import { quote, type Span } from '../../pipeline/text/problems.ts';
import { not, within, type Condition } from '../conditions/condition.ts';
import { at, has, peek, subtreeText, type YamlValue } from '../yaml-access.ts';
import { inherits, type GitlabFile } from './file.ts';
import type { FileTests } from './file-tests.ts';
import { parallelOf, type Parallel } from './parallel.ts';
import { flattened } from './reader.ts';
import { jobRules, whenRule, type Rule } from './rules.ts';
import {
  conditionalDefinitions,
  definitionsOf,
  type Definition,
  type Definitions,
  type Variables,
} from './variables.ts';

export interface Job {
  /** The job's key in the file. */
  readonly key: string;
  readonly keySpan: Span;
  /** Its name in GitLab. That of a parallel job's copy is longer than the key. */
  readonly name: string;
  readonly module: string;
  readonly node: InputMap;
  readonly stage: number;
  readonly matrix: YamlValue | undefined;
  readonly variables: Variables;
  /** The names of the variables that the file sets for this job. */
  readonly ownNames: readonly string[];
  readonly rules: readonly Rule[];
  /** When the job is in the pipeline. Otherwise it is omitted. */
  readonly isIncluded: Condition;
  /** Whether its rules could not be translated. */
  readonly isUnknown: boolean;
  /** The texts for the module's `todo`. */
  readonly reasons: Set<string>;
}

/** What the keys outside the jobs say. */
export interface Globals {
  readonly name: string | undefined;
  /** When `workflow:rules` let the pipeline run. */
  readonly runs: Condition;
  readonly isChild: boolean;
  /** When the pipeline is for a merge request. False if the file never mentions one. */
  readonly isRequest: Condition;
  readonly file: GitlabFile;
  readonly files: FileTests;
  readonly names: ModuleNames;
  readonly stages: readonly string[];
  /** The variables below all that the file defines. */
  readonly base: Variables;
  /** The global variables, and those of `workflow:rules`. */
  readonly globals: readonly Definitions[];
  /** The variables that a parent pipeline passes. They override all others. */
  readonly forwarded: Definitions;
  readonly hasWorkflowRules: boolean;
}

/** The keys whose values must be known at import time, so they cannot read `matrix`. */
const FIXED_KEYS = new Set('artifacts cache except only resource_group rules tags'.split(' '));

/** Gives out valid, unique module names. */
export class ModuleNames {
  readonly #taken = new Set<string>();

  take(wanted: string): string {
    const base =
      wanted
        .replaceAll(/:? +\[?|[^\w@.:+-]+/g, '-')
        .replaceAll(/([.-])\1+/g, '$1')
        .slice(0, NAME_LENGTH_MAX - 20)
        .replaceAll(/^[^\w@]+|-$/g, '') || 'job';
    let name = base;
    for (let number = 2; this.#taken.has(name); number++) name = `${base}-${number}`;
    this.#taken.add(name);
    return name;
  }
}

export function readJobs(context: Globals): Job[] {
  const { file, base } = context;
  const resolved = file.jobs.map((entry) => {
    const [node, reasons] = base.read.notes.during(() => file.job(entry.value));
    return { entry, node, reasons };
  });
  const singledOut = new Set(resolved.flatMap(({ node }) => jobsNamedByCopy(node)));
  return resolved.flatMap(({ entry, node, reasons }) => {
    const [copies, more] = base.read.notes.during(() =>
      copiesOf(entry, node, singledOut.has(entry.key), context),
    );
    return copies.map((job) => ({
      ...job,
      isUnknown: job.isUnknown || reasons.length > 0,
      reasons: new Set([...reasons, ...more]),
    }));
  });
}

/** Returns the parallel jobs of which this job depends on only some copies. */
function jobsNamedByCopy(job: InputNode): string[] {
  const lists = [job, ...flattened(at(job, 'rules'))].map((each) => peek(each, 'needs'));
  return [...lists, at(job, 'dependencies')].flatMap(flattened).flatMap((item) => {
    const name = subtreeText(at(item, 'job') ?? item);
    return has(item, 'parallel') ? name : (/^(.*?)(?:: \[.*\]| \d+\/\d+)$/.exec(name)?.[1] ?? []);
  });
}

/** Returns the job, or one job for each copy if a single matrix cannot express a parallel job. */
function copiesOf(
  { key, keySpan }: InputEntry,
  node: InputMap,
  isSingledOut: boolean,
  context: Globals,
): Job[] {
  const { base, stages, forwarded } = context;
  const { read } = base;
  const stageName = read.text(at(node, 'stage')) ?? 'test';
  if (!stages.includes(stageName))
    read.notes.attention(
      at(node, 'stage') ?? node,
      `the stage ${quote(stageName)} is not listed in \`stages\``,
      "set the module's `needs`",
    );
  const constants = (values: Readonly<Record<string, string>>, expand = false): Definitions =>
    new Map(Object.entries(values).map(([name, text]) => [name, { text, expand, node }]));
  const isInherited = inherits(node, 'variables', read);
  const inherited = context.globals.map(
    (each): Definitions => new Map([...each].filter(([name]) => isInherited(name))),
  );
  const own = definitionsOf(at(node, 'variables'), read);
  const parallel = parallelOf(key, at(node, 'parallel'), read);
  const common = base.with(
    constants({ CI_JOB_NAME: key, CI_JOB_STAGE: stageName }),
    constants(parallel === undefined ? {} : { CI_NODE_TOTAL: String(parallel.copies.length) }),
    environmentOf(node, base),
    ...inherited,
    own,
  );
  const jobOf = (name: string, more: readonly Definitions[], matrix?: YamlValue): Job => {
    const variables = common.with(...more, forwarded);
    const usualOnly = context.hasWorkflowRules || not(context.isRequest);
    const [rules, reasons] = read.notes.during(() =>
      jobRules(node, { variables, files: context.files }, usualOnly),
    );
    const ruled = conditionalDefinitions(rules);
    const isUnknown = reasons.length > 0;
    const written = [...inherited, own, ...more, ruled].flatMap((each) => [...each.keys()]);
    return {
      key,
      keySpan,
      name,
      module: context.names.take(name),
      node,
      stage: stages.indexOf(stageName),
      matrix,
      variables: common.with(...more, ruled, forwarded),
      ownNames: [...new Set(written)].filter((each) => !/^CI_(?:JOB_NAME|NODE_INDEX)$/.test(each)),
      rules,
      isIncluded: isUnknown || within(true, whenRule(rules)),
      isUnknown,
      reasons: new Set(reasons),
    };
  };
  if (parallel === undefined) return [jobOf(key, [])];
  if (!isSingledOut && fitsMatrix(node, parallel, common)) {
    const templates = Object.entries(parallel.templates);
    const items = new Map(templates.map(([name, template]) => [name, { template }]));
    return [jobOf(key, [items], parallel.matrix)];
  }
  return parallel.copies.map(({ name, values }, index) =>
    jobOf(name, [
      constants({ CI_JOB_NAME: name, CI_NODE_INDEX: String(index + 1) }),
      constants(values, true),
    ]),
  );
}

function fitsMatrix(
  node: InputMap,
  { matrix, templates }: Parallel,
  variables: Variables,
): boolean {
  const fixed = node.entries.filter(({ key }) => FIXED_KEYS.has(key));
  const reached = variables.reachedFrom(subtreeText({ ...node, entries: fixed }));
  const isRead = Object.keys(templates).some((name) => reached.has(name));
  return matrix !== undefined && !isRead && !has(node, 'trigger');
}

function environmentOf(job: InputNode, { read }: Variables): Definitions {
  const node = at(job, 'environment');
  const definitions = new Map<string, Definition>();
  if (node === undefined) return definitions;
  const actions = ['start', 'prepare', 'stop', 'verify', 'access'];
  const values = {
    CI_ENVIRONMENT_NAME: read.named(node, 'name'),
    CI_ENVIRONMENT_URL: read.text(at(node, 'url')),
    CI_ENVIRONMENT_ACTION: read.oneOf(at(node, 'action'), actions) ?? 'start',
    CI_ENVIRONMENT_TIER: read.text(at(node, 'deployment_tier')),
  };
  for (const [name, text] of Object.entries(values))
    if (text !== undefined) definitions.set(name, { text, expand: true, node });
  // GitLab appends a digest to the slug of any other name, so that one becomes a parameter.
  const text = values.CI_ENVIRONMENT_NAME ?? '';
  if (/^[a-z][a-z\d-]{0,23}$/.test(text))
    definitions.set('CI_ENVIRONMENT_SLUG', { text, expand: false, node });
  return definitions;
}
