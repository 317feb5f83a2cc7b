/** Translates an Argo `container` or `script` template into a module's command and limits. */
import { withExpandableExpressions, group, hereScript, word } from '../shell-text.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { Draft } from '../draft.ts';
import { at, itemsOf, textAt, textsOf, type YamlValue } from '../yaml-access.ts';
import { noNote, unless, type Hints, type Notes } from '../notes.ts';
import {
  filesAt,
  outputName,
  outputsOf,
  placeInputs,
  withNamedPaths,
  withRelativePaths,
  type NamedFile,
} from './files.ts';
import { shellWord, textIn, withinTemplate } from './text.ts';
import type { TemplateUse } from './template-use.ts';

/**
 * The command of a task that could not be imported. It fails, so that the missing work is not
 * mistaken for a success.
 */
export const FAILING_PLACEHOLDER = 'echo "left out when this was imported" >&2; exit 1';

/** Matches Argo tags that `textIn` could not translate. */
const UNKNOWN = /(?<!\$)\{\{(?:=|\s*(?:inputs|item|node|outputs|steps|tasks|workflow)\b)/;

const KUBERNETES = 'Skein does not run on Kubernetes';
const FILES = 'pass files between modules with `inputs` and `outputs`';

const hints: Hints = {
  affinity: 'list the node requirements under `requires`',
  envFrom: 'set these environment variables on the nodes that may use them',
  failFast: unless(
    /^false$/,
    'other branches continue after a failure; stop them with `skein runs cancel`',
  ),
  'inputs.parameters.enum': noNote,
  'parameters.description': noNote,
  imagePullPolicy: noNote,
  initContainers: "run their commands at the start of the module's command",
  'resources.limits': 'limits are not enforced; use `requires` to reserve resources',
  memoize: 'set `cache: true` to reuse the result of an identical module',
  metrics: 'each node serves metrics for all runs at GET /metrics',
  nodeSelector: 'list the required node labels under `requires: labels`',
  parallelism: 'set `max-parallel` on the pipeline, which limits all its modules',
  priority: 'set `priority` on the module, from 1 to 10',
  'retryStrategy.affinity': noNote,
  'retryStrategy.expression': 'list the exit codes to retry under `retry: only`',
  'backoff.maxDuration': 'use `timeout` to limit each attempt and `attempts` to limit their number',
  semaphore: 'set `limit: { key: NAME, max: N }` on the modules',
  semaphores: 'set `limit: { key: NAME, max: N }` on the modules',
  sidecars: 'declare them under `services`',
  daemon: 'declare it under `services` in the modules that need it',
  volumes: FILES,
  volumeMounts: FILES,
  workingDir: 'set `working-directory`, or call cd in the command',
  globalName: 'refer to it as an output of the module instead',
  'artifacts.archive': noNote,
  'artifacts.archiveLogs': noNote,
  'artifacts.mode': 'call chmod in the command',
  'outputs.artifacts.s3':
    'artifacts are stored in the cluster; upload them to the bucket in the command',
  'outputs.artifacts.gcs':
    'artifacts are stored in the cluster; upload them to the bucket in the command',
  '*': KUBERNETES,
};

export interface Leaf {
  readonly module: Draft;
  readonly run: string;
  readonly artifacts: readonly NamedFile[];
}

/**
 * Translates one use of a `container` or `script` template.
 * @param asked The template's outputs that other tasks refer to: `result`, `parameters`, both or
 * neither.
 */
export function leafOf(
  template: InputNode,
  use: TemplateUse,
  notes: Notes,
  asked: ReadonlySet<string>,
): Leaf {
  const module = new Draft();
  const name = textAt(template, 'name') ?? use.name;
  const container = at(template, 'container') ?? at(template, 'script')!;
  const values = filesAt(template, 'outputs', 'parameters');
  const artifacts = filesAt(template, 'outputs', 'artifacts');
  const wanted = filesAt(template, 'inputs', 'artifacts');
  const textOf = (written: string): string => {
    const named = withNamedPaths(written, 'outputs.parameters', values);
    const left = withNamedPaths(named, 'outputs.artifacts', artifacts);
    return textIn(withNamedPaths(left, 'inputs.artifacts', wanted), use, notes);
  };
  const image = textAt(container, 'image');
  if (image !== undefined)
    module.lead(
      notes.add(
        at(container, 'image')!,
        `the image ${quote(image)} is not used`,
        'install its tools on the nodes and list them under `requires: tools`, or call `docker run` in the command',
      ),
    );
  const placed = placeInputs(wanted, use.files, notes, textOf);
  let command = commandOf(container, textOf);
  if (command === undefined) {
    module.lead(
      notes.add(
        container,
        `${quote(name)} has no command and relies on its image's entrypoint`,
        'put the entrypoint command in `run`',
      ),
    );
    command = FAILING_PLACEHOLDER;
  }
  if (UNKNOWN.test(command)) command = `${FAILING_PLACEHOLDER}\n${command}`;
  command = withRelativePaths(command, [...values, ...artifacts, ...wanted]);
  const run = [
    ...placed.lines,
    ...foldersOf([...values, ...artifacts]),
    ...withValues(command, values, textOf, asked),
  ].join('\n');
  setLimits(template, container, use, notes, module);
  module
    .set('env', environmentOf(container, textOf, notes, module))
    .set('inputs', placed.inputs)
    .lead(...placed.comments, ...notes.unread(template, hints));
  return { module, run, artifacts };
}

/** Reports the keys of a template or task that the importer has not read. */
export function noteUnreadKeys(node: InputNode, notes: Notes): string[] {
  return notes.unread(node, hints);
}

export { outputsOf };

function foldersOf(files: readonly NamedFile[]): string[] {
  const folders = new Set(
    files
      .map(({ relativePath: own }) => own.replace(/\/?[^/]*$/, ''))
      .filter((folder) => folder !== ''),
  );
  return [...folders].map((folder) => `mkdir -p ${word(folder)}`);
}

function withValues(
  command: string,
  values: readonly NamedFile[],
  textOf: (written: string) => string,
  asked: ReadonlySet<string>,
): string[] {
  const files = values.filter(({ path }) => path !== '');
  const usual = ({ relativePath: own, node }: NamedFile): string => {
    const fallback = textAt(node, 'valueFrom', 'default');
    return fallback === undefined
      ? `$(cat ${word(own)})`
      : `$(cat ${word(own)} 2> /dev/null || echo ${shellWord(textOf(fallback))})`;
  };
  return [
    ...(asked.has('result')
      ? [
          `${group(command)} | tee result`,
          'printf \'result<<END_OF_RESULT\\n%s\\nEND_OF_RESULT\\n\' "$(cat result)" >> "$SKEIN_OUTPUT"',
        ]
      : [files.length > 0 && command.includes('\n') ? group(command) : command]),
    ...files.map(
      (file) =>
        `printf '${outputName(file.name)}<<END_OF_VALUE\\n%s\\nEND_OF_VALUE\\n' "${usual(file)}" >> "$SKEIN_OUTPUT"`,
    ),
    ...(asked.has('parameters') ? [parametersOf(files)] : []),
  ];
}

/**
 * Returns a shell line that writes all output parameters as one JSON object. The values are not
 * escaped, so they must not contain quotes.
 */
function parametersOf(files: readonly NamedFile[]): string {
  const form = files.map(({ name }) => `"${name}":"%s"`).join(',');
  return `printf 'parameters={${form}}\\n' ${files.map(({ relativePath: own }) => `"$(cat ${word(own)})"`).join(' ')} >> "$SKEIN_OUTPUT"`;
}

function environmentOf(
  container: InputNode,
  textOf: (written: string) => string,
  notes: Notes,
  module: Draft,
): YamlValue {
  return Object.fromEntries(
    itemsOf(at(container, 'env')).flatMap((node): [string, string][] => {
      const value = textAt(node, 'value');
      const key = textAt(node, 'name') ?? '';
      if (value !== undefined) return [[key, textOf(value)]];
      if (at(node, 'valueFrom') === undefined) return [[key, '']];
      module.lead(
        notes.add(
          node,
          `the environment variable ${quote(key)} comes from Kubernetes (\`valueFrom\`)`,
          'set it in the environment of the nodes that may use it',
        ),
      );
      return [];
    }),
  );
}

/**
 * Returns the container's command as shell text, or undefined if the container uses its image's
 * entrypoint.
 */
function commandOf(container: InputNode, textOf: (written: string) => string): string | undefined {
  const command = textsOf(at(container, 'command'));
  const args = textsOf(at(container, 'args'));
  const source = textAt(container, 'source');
  if (command.length === 0) return undefined;
  const program = command[0]!.replace(/^.*\//, '');
  if (source !== undefined)
    return hereScript(
      `${command.map(word).join(' ')} {0}`,
      textOf(source).trimEnd(),
      withinTemplate,
    );
  const all = [...command, ...args];
  const isScript =
    /^(?:ba|da|z)?sh$/.test(program) && /^-[euxl]*c[euxl]*$/.test(all[1] ?? '') && all.length === 3;
  if (!isScript) return all.map((each) => shellWord(textOf(each))).join(' ');
  const script = withExpandableExpressions(textOf(all[2]!).trimEnd());
  const flags = all[1]!.replaceAll(/[cel-]/g, '');
  // Skein runs commands with `-eo pipefail`, whereas `sh -c` continues after a failed command
  // unless it is given `-e`.
  const usual = !/[;\n|]/.test(script)
    ? ''
    : all[1]!.includes('e')
      ? 'set +o pipefail\n'
      : 'set +eo pipefail\n';
  return `${usual}${flags === '' ? '' : `set -${flags}\n`}${script}`;
}

function setLimits(
  template: InputNode,
  container: InputNode,
  use: TemplateUse,
  notes: Notes,
  module: Draft,
): void {
  const seconds = textAt(template, 'timeout') ?? textAt(template, 'activeDeadlineSeconds') ?? '0';
  const timeout = textIn(seconds, use, notes);
  const cpu = textAt(container, 'resources', 'requests', 'cpu');
  const memory = textAt(container, 'resources', 'requests', 'memory');
  const synchronization = at(template, 'synchronization');
  const locks = [
    ...itemsOf(at(synchronization, 'mutex')),
    ...itemsOf(at(synchronization, 'mutexes')),
  ].flatMap((node) => textAt(node, 'name') ?? []);
  module
    .set('requires', {
      ...(cpu === undefined
        ? {}
        : { cpu: cpu.endsWith('m') ? Number(cpu.slice(0, -1)) / 1000 : Number(cpu) }),
      ...(memory === undefined
        ? {}
        : {
            // Kubernetes quantities such as 64Mi, 1G and 1000 become 64MiB, 1GB and 1000B.
            memory: `${memory.endsWith('i') ? memory : memory.toUpperCase()}B`,
          }),
    })
    .set('timeout', timeout === '0' ? 0 : durationOf(timeout))
    .set('retry', retryOf(template))
    .set(
      'mutex',
      locks.filter((lock) => !lock.includes('{{')),
    );
}

/** Converts an Argo duration, in which a bare number means seconds. */
function durationOf(text: string): string {
  return /^\d+$/.test(text) ? `${text}s` : text;
}

const ATTEMPTS_MAX = 100;

function retryOf(template: InputNode): YamlValue | undefined {
  const strategy = at(template, 'retryStrategy');
  const limit = Number(textAt(strategy, 'limit'));
  const policy = textAt(strategy, 'retryPolicy') ?? 'OnFailure';
  const backoff = textAt(strategy, 'backoff', 'duration');
  const factor = textAt(strategy, 'backoff', 'factor');
  const cap = textAt(strategy, 'backoff', 'cap');
  // OnError and OnTransientError retry infrastructure failures. They need no `retry`, because
  // losing a node does not count as an attempt.
  if (strategy === undefined || limit === 0 || /^On(?:Transient)?Error$/.test(policy))
    return undefined;
  const attempts = Math.min(ATTEMPTS_MAX, Number.isNaN(limit) ? ATTEMPTS_MAX : limit + 1);
  return {
    attempts,
    // Argo retries immediately when no backoff is given.
    backoff: backoff === undefined ? '0s' : durationOf(backoff),
    ...(factor === undefined ? {} : { factor: Number(factor) }),
    ...(cap === undefined ? {} : { cap: durationOf(cap) }),
  };
}
