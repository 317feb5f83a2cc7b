/** Translates a GitLab CI job into a module. */
import { chargeMatrix } from '../../work-limit.ts';
import type { InputMap } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { asExpression } from '../../expressions/renaming.ts';
import { serviceName, serviceOf } from '../containers.ts';
import { Draft } from '../draft.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  readEntries,
  yamlValueOf,
  markRead,
  textAt,
  textOf,
  textsOf,
  type YamlValue,
} from '../yaml-access.ts';
import { noNote, unless, type Hints } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import { group, indented, word } from '../shell-text.ts';
import { cachesOf } from './caches.ts';
import type { GitlabFile } from './file.ts';
import { outputsOf, receivedArtifacts } from './artifacts.ts';
import { conditionText, hasSkippableUpstream, type Job, type Needs } from './needs.ts';
import type { TranslatedRules } from './rules.ts';
import { variablesOf } from './variables.ts';

const SECRET_HINT = 'set the credentials as environment variables on the nodes that may use them';
const INTERRUPTIBLE_HINT =
  'set `concurrency: { group: NAME, cancel-in-progress: true }` to let a newer run cancel the whole run';

const hints: Hints = {
  'cache.untracked': unless(/^false$/, 'list the directories under `paths`'),
  'cache.unprotect': noNote,
  coverage: 'read the coverage from the log with `skein logs`',
  dast_configuration: 'call the scanner in a command',
  environment: 'Skein does not track environments; select the deployment target in the command',
  hooks: 'run their scripts at the start of the command',
  id_tokens: SECRET_HINT,
  identity: SECRET_HINT,
  'inherit.variables': 'every module inherits the environment variables of the pipeline',
  inputs: 'declare the inputs under `params`',
  interruptible: unless(/^false$/, INTERRUPTIBLE_HINT),
  manual_confirmation: noNote,
  pages: 'copy the files to your web server in a command',
  release: 'create the release in a command',
  run: 'add its steps to the command',
  secrets: SECRET_HINT,
  start_in: 'the module starts immediately; call `sleep` in the command to delay it',
  'artifacts.access': noNote,
  'artifacts.exclude':
    'list only the files to keep under `outputs`, or delete the others in the command',
  'artifacts.expire_in':
    'each node keeps artifacts for the time set by its --blob-retention option',
  'artifacts.expose_as': noNote,
  'artifacts.name': noNote,
  'artifacts.public': noNote,
  'artifacts.untracked': unless(/^false$/, 'list the files under `outputs`'),
  'image.docker': 'pass the equivalent option to `docker run` in the command',
  'image.entrypoint': 'pass the equivalent option to `docker run` in the command',
  'image.kubernetes': 'pass the equivalent option to `docker run` in the command',
  'image.pull_policy': noNote,
  'needs.parallel': 'the module waits for all matrix combinations of the dependency',
  'needs.pipeline': 'run the other pipeline first with `skein run`, and download its artifacts',
  'needs.project': 'run the other pipeline first with `skein run`, and download its artifacts',
  'only.changes': 'this condition is ignored; check it in the command',
  'only.kubernetes': 'this condition is ignored; check it in the command',
  'except.changes': 'this condition is ignored; check it in the command',
  'except.kubernetes': 'this condition is ignored; check it in the command',
  'rules.auto_cancel': INTERRUPTIBLE_HINT,
  'rules.changes': 'the rule is evaluated without this condition; check it in the command',
  'rules.exists': 'the rule is evaluated without this condition; check it in the command',
  'rules.interruptible': INTERRUPTIBLE_HINT,
  'rules.needs': "list them under the module's `needs`",
  'rules.start_in': 'the module starts immediately; call `sleep` in the command to delay it',
  'services.docker': "add the equivalent option to the service's `run`",
  'services.kubernetes': "add the equivalent option to the service's `run`",
  'services.pull_policy': noNote,
};

export interface GitlabContext extends ImportContext {
  readonly file: GitlabFile;
  readonly needs: Needs;
  readonly byName: ReadonlyMap<string, Job>;
}

export function readJob(
  job: Job & { readonly ruled: TranslatedRules | undefined },
  given: GitlabContext,
): Draft {
  const { name, node, outputs, ruled } = job;
  const { file, needs, byName, notes } = given;
  const moduleName = (other: string): string => byName.get(other)!.module;
  const module = new Draft();
  const own = needs.get(name)!;
  module.set('needs', [...own].map(moduleName));
  module.set('if', conditionText(job, hasSkippableUpstream(job, needs, byName)));
  if (has(node, 'trigger')) return triggered(node, given, module);
  const { strategy, env: ofMatrix } = parallelOf(node);
  module.set('strategy', strategy);
  const tags = textsOf(at(node, 'tags'));
  const services = servicesOf(node, file);
  module.set('requires', {
    ...(tags.length === 0 ? {} : { labels: tags }),
    ...(services.hasDocker ? { tools: ['docker'] } : {}),
  });
  module.set('timeout', durationOf(textAt(node, 'timeout')) ?? '1h');
  module.set('retry', retryOf(node));
  const tolerated = at(node, 'allow_failure');
  const codes = textsOf(at(tolerated, 'exit_codes'));
  const mayFail = ruled?.tolerated ?? textOf(tolerated) === 'true';
  module.set('continue-on-error', mayFail ? true : undefined);
  const mutex = textAt(node, 'resource_group');
  if (mutex?.includes('$') === true)
    module.lead(
      notes.add(
        at(node, 'resource_group')!,
        'a `resource_group` with variables is not supported',
        'set `mutex` to a fixed name',
      ),
    );
  module.set('mutex', [
    ...(mutex === undefined || mutex.includes('$') ? [] : [mutex]),
    ...services.locks,
  ]);
  const variables = variablesOf(at(node, 'variables'));
  module.set('env', {
    ...variablesOfJob(job, file),
    ...file.env(variables),
    ...ruledEnv(ruled, variables, file),
    ...ofMatrix,
  });
  const files = receivedArtifacts(
    node,
    [...own].map((need) => byName.get(need)!),
    moduleName,
  );
  module.set('inputs', files.inputs);
  module.set('services', services.all);
  const image = at(node, 'image');
  if (image !== undefined)
    module.lead(
      notes.add(
        image,
        `the image ${quote(textOf(image) ?? textAt(image, 'name') ?? '')} is not used`,
        'install its tools on the nodes and list them under `requires: tools`, or call `docker run` in the command',
      ),
    );
  const caches = cachesOf(node, file);
  module.set('cache', caches.length === 1 ? caches[0] : caches);
  module.set('run', commandOf(node, files.copies, codes, file));
  module.set('outputs', outputsOf(outputs));
  const isKept =
    outputs.some((output) => !output.name.startsWith('files')) ||
    /^(?:always|on_failure)$/.test(textAt(node, 'artifacts', 'when') ?? '');
  module.set('outputs-on-failure', outputs.length > 0 && isKept ? true : undefined);
  return module.lead(...notes.unread(node, hints));
}

/**
 * Translates a `trigger` job. A child pipeline in the same repository becomes a reusable pipeline;
 * any other target is reported as unsupported.
 */
function triggered(
  node: InputMap,
  { notes, importReusable: readPart }: GitlabContext,
  module: Draft,
): Draft {
  const trigger = at(node, 'trigger')!;
  const [include, ...more] = itemsOf(at(trigger, 'include'));
  const file = textOf(include) ?? textAt(include, 'local');
  const part =
    file === undefined || more.length > 0 ? undefined : readPart(file.replace(/^\/+/, ''));
  markRead(trigger);
  markRead(at(node, 'variables'));
  for (const { key } of entriesOf(node)) if (key !== 'trigger' && key !== 'when') at(node, key);
  if (part !== undefined) return module.set('uses', `./${part.name}`);
  const name = file ?? textOf(trigger) ?? textAt(trigger, 'project') ?? '';
  return module
    .lead(
      notes.add(
        trigger,
        `the triggered pipeline ${quote(name)} was not imported`,
        'import it separately and start it with `skein run` in a command',
      ),
    )
    .set('run', leftOut(name));
}

/**
 * Returns the command of a job that could not be imported. It fails, so that the missing work is
 * not mistaken for a success.
 */
function leftOut(name: string): string {
  return `echo ${word(`left out: ${name.replaceAll(/[^\w./@ -]/g, '')}`.trim())} >&2; exit 1`;
}

/**
 * Translates the `variables` of a job's rules into `case()` expressions, in which the first
 * matching rule wins.
 */
function ruledEnv(
  ruled: TranslatedRules | undefined,
  variables: ReadonlyMap<string, string>,
  file: GitlabFile,
): Record<string, string> {
  return Object.fromEntries(
    Array.from(ruled?.variables ?? [], ([name, cases]) => {
      const usual = variables.get(name) ?? file.variables.get(name)?.text ?? '';
      const expressionOf = (text: string): string =>
        asExpression(file.env(new Map([[name, text]]))[name]!);
      const parts = cases.map(
        ([fits, text]) =>
          `${fits}, ${text === undefined ? expressionOf(usual) : expressionOf(text)}`,
      );
      return [name, `\${{ case(${[...parts, expressionOf(usual)].join(', ')}) }}`];
    }),
  );
}

/** Whether a predefined GitLab variable has a different value in each job. */
export function isPerJobVariable(name: string): boolean {
  return /^CI_(?:NODE_(?:INDEX|TOTAL)|PROJECT_DIR|JOB_(?:NAME|STAGE|STATUS))$/.test(name);
}

function variablesOfJob({ name, node }: Job, file: GitlabFile): Record<string, string> {
  const text = ['before_script', 'script', 'after_script']
    .flatMap((key) => file.script(at(node, key)))
    .join('\n');
  const stage = textAt(node, 'stage') ?? 'test';
  return {
    ...(text.includes('CI_JOB_NAME') ? { CI_JOB_NAME: name } : {}),
    ...(text.includes('CI_JOB_STAGE') ? { CI_JOB_STAGE: stage } : {}),
    ...(text.includes('CI_JOB_STATUS') ? { CI_JOB_STATUS: 'running' } : {}),
  };
}

/**
 * Maps GitLab's `retry.when` reasons to error codes. Runner failures need no entry, because losing
 * a node does not count as an attempt.
 */
const ends: Readonly<Record<string, readonly string[]>> = {
  script_failure: ['MODULE_EXIT', 'MODULE_SIGNAL'],
  job_execution_timeout: ['MODULE_TIMEOUT'],
  stuck_or_timeout_failure: ['MODULE_TIMEOUT'],
};

function retryOf(node: InputMap): YamlValue | undefined {
  const count = Number(textAt(node, 'retry') ?? textAt(node, 'retry', 'max') ?? 0);
  const when = textsOf(at(node, 'retry', 'when'));
  const codes = textsOf(at(node, 'retry', 'exit_codes')).map(Number);
  if (!(count > 0)) return undefined;
  const isAll = when.some((reason) => reason === 'always' || reason === 'unknown_failure');
  if (isAll || (when.length === 0 && codes.length === 0)) return count + 1;
  const only = [...new Set([...codes, ...when.flatMap((reason) => ends[reason] ?? [])])];
  return only.length === 0 ? undefined : { attempts: count + 1, only };
}

interface Services {
  readonly all: YamlValue;
  readonly hasDocker: boolean;
  readonly locks: readonly string[];
}

/**
 * Translates a job's `services` into containers on the host network. They are reachable at
 * 127.0.0.1, but not by host name.
 */
function servicesOf(node: InputMap, file: GitlabFile): Services {
  const all: Record<string, YamlValue> = {};
  const locks = new Set<string>();
  let hasDocker = false;
  for (const item of itemsOf(at(node, 'services'))) {
    const image = textOf(item) ?? textAt(item, 'name') ?? '';
    hasDocker = true;
    // A Docker-in-Docker service is unnecessary, because the module uses the node's own Docker.
    if (/^(?:.*\/)?docker:.*dind/.test(image)) {
      markRead(item);
      continue;
    }
    const usual = image.replace(/^.*\//, '').replace(/[:@].*$/, '');
    const first = serviceName(textAt(item, 'alias')?.split(/[\s,]/)[0] ?? usual);
    const name = Object.hasOwn(all, first) ? `${first}-${Object.keys(all).length + 1}` : first;
    file.notes.add(
      item,
      `the service ${quote(name)} is reachable at 127.0.0.1, not by its host name`,
      `replace the host name ${name} with 127.0.0.1 in variables and commands`,
    );
    const shellText = (text: string): string => `"${text.replaceAll(/["\\`]/g, String.raw`\$&`)}"`;
    const own = variablesOf(at(item, 'variables'));
    const names = new Set([...file.variables.keys(), ...variablesOf(at(node, 'variables')).keys()]);
    const entrypoint = textsOf(at(item, 'entrypoint'));
    all[name] = serviceOf({
      name,
      options: [
        '--network host',
        ...[...names].filter((each) => !own.has(each)).map((each) => `-e ${each}`),
        ...Array.from(own, ([each, text]) => `-e ${each}=${shellText(text)}`),
        ...(entrypoint.length === 0 ? [] : [`--entrypoint ${word(entrypoint[0]!)}`]),
      ],
      image: image.includes('$') ? shellText(image) : word(image),
      args: [...entrypoint.slice(1), ...textsOf(at(item, 'command'))].map(word),
    });
    locks.add(`service-${name}`);
  }
  return { all, hasDocker, locks: [...locks] };
}

function commandOf(
  node: InputMap,
  copies: readonly string[],
  toleratedCodes: readonly string[],
  file: GitlabFile,
): string {
  const lines = (key: string): string[] => file.script(at(node, key));
  const after = lines('after_script');
  const body = [...lines('before_script'), ...lines('script')];
  if (!has(node, 'script')) return leftOut(textsOf(at(node, 'extends')).join(' '));
  const end = [
    ...(after.length === 0 ? [] : [group(after.join('\n'))]),
    ...(toleratedCodes.length === 0
      ? []
      : [`case $status in ${toleratedCodes.join('|')}) status=0 ;; esac`]),
  ];
  const ending = after.join('\n').includes('CI_JOB_STATUS')
    ? ['[ "$status" = 0 ] && CI_JOB_STATUS=success || CI_JOB_STATUS=failed']
    : [];
  const text = [
    ...copies,
    ...(end.length === 0
      ? []
      : [
          'finish() {',
          indented(['status=$?', 'set +e', ...ending, ...end, 'exit "$status"'].join('\n')),
          '}',
          'trap finish EXIT',
        ]),
    ...body,
  ].join('\n');
  if (text.trim() === '') return 'true';
  return text.includes('CI_PROJECT_DIR')
    ? `export CI_PROJECT_DIR="$SKEIN_WORK_DIR"\n${text}`
    : text;
}

const PARALLEL_MAX = 200;
const COMBINATIONS_MAX = 10_000;

function parallelOf(node: InputMap): {
  strategy: YamlValue | undefined;
  env: Record<string, string>;
} {
  const parallel = at(node, 'parallel');
  const count = Number(textOf(parallel));
  if (parallel === undefined) return { strategy: undefined, env: {} };
  if (count > 0)
    return {
      strategy: {
        matrix: {
          index: Array.from({ length: Math.min(count, PARALLEL_MAX) }, (_, index) => index + 1),
        },
        'fail-fast': false,
      },
      env: { CI_NODE_INDEX: '${{ matrix.index }}', CI_NODE_TOTAL: String(count) },
    };
  const maps = itemsOf(at(parallel, 'matrix')).map((each) =>
    readEntries(each).map(({ key, value }): [string, YamlValue[]] => [
      key,
      itemsOf(value).map(yamlValueOf),
    ]),
  );
  const names = new Set(
    maps.flatMap((each) => each.map(([key]) => key)).filter((key) => /^[A-Za-z_]\w*$/.test(key)),
  );
  const combinations = maps.flatMap((each) =>
    each.reduce<Record<string, YamlValue>[]>(
      (all, [key, values]) => {
        chargeMatrix(all.length * values.length, all.length * values.length * each.length);
        return all
          .flatMap((one) => values.map((value) => ({ ...one, [key]: value })))
          .slice(0, COMBINATIONS_MAX);
      },
      [{}],
    ),
  );
  return {
    strategy: {
      matrix: maps.length === 1 ? Object.fromEntries(maps[0]!) : { include: combinations },
      'fail-fast': false,
    },
    env: Object.fromEntries([...names].map((key) => [key, `\${{ matrix.${key} }}`])),
  };
}

const units: Readonly<Record<string, number>> = { w: 10_080, d: 1440, h: 60, m: 1, s: 1 / 60 };

/**
 * Converts a GitLab duration such as `3 hours 30 minutes` or `1h 30m`, rounding up to whole
 * minutes.
 */
function durationOf(text: string | undefined): string | undefined {
  const parts = [...(text ?? '').matchAll(/(\d+)\s*([wdhms])/gi)];
  const minutes = parts.reduce(
    (sum, [, count, unit]) => sum + Number(count) * units[unit!.toLowerCase()]!,
    0,
  );
  return minutes === 0 ? undefined : `${Math.ceil(minutes)}m`;
}
