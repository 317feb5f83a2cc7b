/** Translates what a GitLab CI job does into the keys of a module. */
import { asExpression } from '../../pipeline/expressions/renaming.ts';
import { NAME_LENGTH_MAX } from '../../pipeline/limits.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { within, type Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import type { ImportContext } from '../import-context.ts';
import { harmless, info, unless, type Hints } from '../notes.ts';
import { at, itemsOf, markRead, subtreeText, type YamlValue } from '../yaml-access.ts';
import { hiddenFailure, needsFailedFiles } from './after-failure.ts';
import { receivedBy, type Artifacts } from './artifacts.ts';
import { cachesOf } from './caches.ts';
import { isDeployment } from './environments.ts';
import { containerOfJob, servicesOf } from './images.ts';
import type { Job } from './jobs.ts';
import { isPredefined, isSecret } from './predefined.ts';
import { CANCEL_HINT, whenRule, type Rule } from './rules.ts';
import {
  assignedIn,
  checkedScripts,
  commandOf,
  scriptsOf,
  secretsOf,
  type AllowedCodes,
} from './scripts.ts';
import { booleanText, type Variables } from './variables.ts';
import { fetchesHistory } from '../git-commands.ts';

const ENVIRONMENT_HINT = info('Skein does not track environments');

const SERVICE_COMMAND =
  "set the service's `run`, and its `container-port`, without which it has no host name";

export const jobHints: Hints = {
  'artifacts.access': info('everyone who can see the run can download its artifacts'),
  'artifacts.public': info('everyone who can see the run can download its artifacts'),
  'artifacts.expire_in': info('nodes keep artifacts as long as their --blob-retention says'),
  'artifacts.expose_as': harmless,
  'artifacts.name': harmless,
  'cache.unprotect': harmless,
  'cache.untracked': unless(/^false$/, info('list the directories under `paths`')),
  coverage: info('read the coverage from the log'),
  'environment.auto_stop_in': ENVIRONMENT_HINT,
  'environment.on_stop': ENVIRONMENT_HINT,
  hooks: 'run their commands in a first step',
  'image.pull_policy': info('the node decides when to pull an image'),
  interruptible: unless(/^false$/, CANCEL_HINT),
  manual_confirmation: harmless,
  pages: 'publish the files in a last step',
  publish: 'publish the files in a last step',
  release: 'create the release in a last step',
  run: 'write its commands under `steps`',
  'services.command': SERVICE_COMMAND,
  'services.entrypoint': SERVICE_COMMAND,
  'services.pull_policy': info('the node decides when to pull an image'),
};

/** GitLab's `retry:when`. Losing a node uses up no attempt, so runner failures need no code. */
const RETRIED: Readonly<Record<string, readonly string[]>> = {
  script_failure: ['MODULE_EXIT', 'MODULE_SIGNAL'],
  job_execution_timeout: ['MODULE_TIMEOUT'],
  ...Object.fromEntries(
    `always api_failure archived_failure data_integrity_failure runner_system_failure runner_unsupported
    scheduler_failure stale_schedule stuck_or_timeout_failure unknown_failure unmet_prerequisites`
      .split(/\s+/)
      .map((reason) => [reason, []]),
  ),
};

export interface Body {
  /** The modules whose artifacts the job receives. */
  readonly needs: readonly string[];
  /** The keys that come before `env`. */
  readonly head: Draft;
  /** All variables of the job, including the global ones. */
  readonly env: Readonly<Record<string, string>> | undefined;
  readonly tail: Draft;
  readonly usesGit: boolean;
  /** Whether the job asks for the history, and so needs the default branch. */
  readonly usesBase: boolean;
  /** The job's scripts, unless it has none. */
  readonly scripts?: string;
}

export function bodyOf(
  job: Job,
  artifacts: Artifacts,
  sources: readonly (readonly [Job, Artifacts])[],
  { project, sources: { comments } }: ImportContext,
): Body {
  const { node } = job;
  const { read } = job.variables;
  const scripts = scriptsOf(node, read);
  const received = receivedBy(job, sources);
  const reported = reportedNames(job, sources);
  const variables = withReported(job.variables, [...reported]);
  const unreported = job.variables.with(
    new Map(
      [...reported].flatMap((name) => (job.variables.has(name) ? [] : [[name, { template: '' }]])),
    ),
  );
  const env: Record<string, string> = {};
  const stepEnv: Record<string, string> = {};
  for (const name of job.variables.names) {
    const value = (reported.has(name) ? unreported : variables).expand(`$${name}`, node);
    if (reported.has(name)) {
      env[name] = value;
      const others = withReported(
        job.variables,
        [...reported].filter((other) => other !== name),
      );
      Object.assign(stepEnv, unlessReported(name, value, others.expand(`$${name}`, node)));
    } else if (value.includes('env.') && reported.size > 0) stepEnv[name] = value;
    else env[name] = job.variables.entry(name, node);
  }
  const [mayFail, allowed] = allowedFailureOf(job);
  const texts = [scripts.main, scripts.after];
  const head = new Draft()
    .set('strategy', job.matrix && { matrix: job.matrix, 'fail-fast': false })
    .set('requires', requirementsOf(job, scripts.isPowerShell))
    .set('container', containerOfJob(job, variables, texts, Object.values(env)))
    .set('services', servicesOf(job, variables))
    .set('timeout', read.duration(at(node, 'timeout')) ?? '1h')
    .set('retry', retryOf(job))
    .set('continue-on-error', mayFail)
    .set('mutex', mutexOf(job, variables, project))
    .set('effectful', isDeployment(job) || undefined)
    .set('source', /^(?:none|empty)$/.test(env['GIT_STRATEGY'] ?? '') ? false : undefined);
  const declared = declaredSecretsOf(job);
  const secrets = secretsOf(job, texts.join('\n'), new Set([...reported, ...declared]));
  const commented = scriptsOf(node, read, comments);
  const given = new Set([...reported, ...declared, ...secrets]);
  const checked = scripts.isPowerShell ? commented : checkedScripts(job, commented, given);
  const caches = cachesOf(job, project, hiddenFailure(job));
  const givers = new Set(received.modules);
  const passing = sources.flatMap(([source]) => (givers.has(source.module) ? source : []));
  const tail = new Draft()
    .set('secrets', [...new Set([...declared, ...secrets])])
    .set(
      'cache',
      caches.map(({ draft }) => draft),
    )
    .set('inputs', received.inputs)
    .set('failed-files', needsFailedFiles(job, passing) ? 'include' : undefined)
    .append(
      commandOf(checked, {
        before: received.steps,
        last: [...artifacts.removals, ...caches.flatMap(({ discard }) => discard ?? [])],
        env: stepEnv,
        allowed,
      }),
    )
    .set('outputs', artifacts.outputs)
    .set('outputs-on-failure', artifacts.isKeptOnFailure || undefined);
  if (job.key === 'pages')
    read.notes.info(node, 'the site is not published', 'download the artifacts of the run');
  const usesGit = /(?:^|[\s;&|(`])git +(?!clone|config|init|lfs|--version)[a-z-]/.test(
    texts.join('\n'),
  );
  const all = texts.join('\n');
  const isWhole = /^0*$/.test(env['GIT_DEPTH'] ?? '1');
  const usesBase = head.get('source') !== false && (isWhole || fetchesHistory(all));
  return {
    needs: received.modules,
    head,
    env,
    tail,
    usesGit: usesGit || usesBase,
    usesBase,
    scripts: all,
  };
}

function withReported(variables: Variables, names: readonly string[]): Variables {
  return variables.with(new Map(names.map((name) => [name, { template: `\${{ env.${name} }}` }])));
}

/**
 * Returns the step's entry for a variable that a report may set, and that refers to another such
 * variable. It is expanded again unless a report has changed it.
 */
function unlessReported(name: string, before: string, after: string): Record<string, string> {
  if (before === after) return {};
  const isUnchanged = `equals(env.${name}, ${asExpression(before)})`;
  return { [name]: `\${{ case(${isUnchanged}, ${asExpression(after)}, env.${name}) }}` };
}

/** Returns the variables that the dotenv reports of earlier jobs may set. */
function reportedNames(job: Job, sources: readonly (readonly [Job, Artifacts])[]): Set<string> {
  const { variables } = job;
  const reporting = sources.filter(([, { dotenv }]) => dotenv.length > 0);
  if (reporting.length === 0) return new Set();
  const used = variables.reachedFrom(variables.names.map((name) => `$${name}`).join(' '));
  const assigned = new Set(reporting.flatMap(([{ node }]) => [...assignedIn(subtreeText(node))]));
  const unknown = [...used].filter(
    (name) => !assigned.has(name) && !variables.has(name) && !isPredefined(name) && !isSecret(name),
  );
  // These may as well come from the project's settings, so expanding them declares parameters.
  for (const name of unknown) variables.expand(`$${name}`, job.node);
  return new Set([...assigned, ...unknown]);
}

/** Returns the value of `continue-on-error`, and the exit codes with which the job may fail. */
function allowedFailureOf(job: Job): [YamlValue | undefined, AllowedCodes | undefined] {
  const { notes } = job.variables.read;
  const rules = job.rules.filter(({ when }) => when !== 'never');
  const codes = rules.map((rule) => rule.allowFailure).find((each) => typeof each !== 'boolean');
  const where = (holds: (rule: Rule) => boolean): Condition =>
    within(job.isIncluded, whenRule(job.rules, holds));
  const mayFail = where((rule) => rule.allowFailure === true);
  const text = booleanText(mayFail);
  const condition = booleanText(where((rule) => typeof rule.allowFailure !== 'boolean'));
  if (`${text} ${condition}`.includes('needs.')) {
    const what = `\`allow_failure\` of ${quote(job.key)} differs between its rules`;
    notes.attention(job.node, what, 'set `continue-on-error`');
    return [undefined, undefined];
  }
  if (codes !== undefined)
    notes.info(
      at(job.node, 'allow_failure')!,
      `the exit codes ${codes.join(', ')} count as a success`,
      'the module is not retried, and passes on any artifacts that no step discards',
    );
  return [
    typeof mayFail === 'boolean' ? mayFail || undefined : `\${{ ${text} }}`,
    codes && { codes, condition },
  ];
}

function retryOf({ node: job, variables: { read } }: Job): YamlValue | undefined {
  const node = at(job, 'retry');
  const attempts = 1 + (read.integer(node?.kind === 'map' ? at(node, 'max') : node, 0, 2) ?? 0);
  const when = itemsOf(at(node, 'when')).flatMap(
    (item) => read.oneOf(item, Object.keys(RETRIED)) ?? [],
  );
  const codes = itemsOf(at(node, 'exit_codes')).flatMap((item) => read.integer(item, 1, 255) ?? []);
  if (attempts === 1) return undefined;
  if (when.includes('always') || when.length + codes.length === 0) return attempts;
  const only = [...new Set([...codes, ...when.flatMap((reason) => RETRIED[reason]!)])];
  const others = when.filter((reason) => RETRIED[reason]!.length === 0);
  if (others.length > 0)
    read.notes.info(
      node!,
      `${attempts - 1} retries after ${others.join(', ')} are left out`,
      'a module whose node fails is requeued anyway',
    );
  return only.length === 0 ? undefined : { attempts, only };
}

function requirementsOf({ node, variables }: Job, isWindows: boolean): YamlValue {
  const { read } = variables;
  const requires: Record<string, YamlValue> = isWindows ? { os: 'win32' } : {};
  const labels = (read.flatList(at(node, 'tags')) ?? []).flatMap((item) => {
    const tag = variables.expand(read.text(item) ?? '', item);
    const arch = /^saas-linux-\w+-(amd64|arm64)$/.exec(tag)?.[1];
    if (arch !== undefined) {
      Object.assign(requires, { os: 'linux', arch: arch === 'amd64' ? 'x64' : arch });
      read.notes.info(item, `the tag ${quote(tag)} selects only the system`, 'set `requires.cpu`');
    } else if (/^\w[\w./-]{0,62}$/.test(tag)) return [tag];
    else
      read.notes.attention(
        item,
        `the tag ${quote(tag)} is not a valid label`,
        'set `requires.labels`',
      );
    return [];
  });
  return labels.length === 0 ? requires : { ...requires, labels };
}

function mutexOf({ node: job }: Job, variables: Variables, project: string): string | undefined {
  const node = at(job, 'resource_group');
  const written = variables.read.text(node);
  if (node === undefined || written === undefined) return undefined;
  const group = variables.expand(written, node);
  const fixed = group.replaceAll(/\$\{\{.*?\}\}/g, '*');
  if (fixed !== group)
    variables.read.notes.attention(
      node,
      `the resource group ${quote(written)} is not known until the pipeline runs`,
      'give all modules that may share it the same `mutex`',
    );
  return `${project}/${fixed}`.slice(0, NAME_LENGTH_MAX);
}

/** Returns the names under `secrets` and `id_tokens`, whose values GitLab fetches or signs. */
function declaredSecretsOf({ node, variables: { read } }: Job): string[] {
  return ['secrets', 'id_tokens'].flatMap((kind) =>
    read.entries(at(node, kind)).map(({ key, value }) => {
      const isFile = kind === 'secrets' && (read.flag(at(value, 'file')) ?? true);
      const what = `${quote(key)} (${subtreeText(markRead(value))}) became a secret`;
      if (isFile)
        read.notes.attention(
          value,
          `${what}, not the path of a file`,
          'write it to a file in the script',
        );
      else read.notes.info(value, what, `set it with \`skein secret set ${key}\``);
      return key;
    }),
  );
}
