/** Translates a `container` or `script` template into the keys of a module. */
import { literal } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { conditionText, type Condition } from '../conditions/condition.ts';
import { containerOf, needsImage, serviceName, unneededImageNote } from '../containers.ts';
import { Draft } from '../draft.ts';
import { word } from '../shell-text.ts';
import { has, type YamlMap } from '../yaml-access.ts';
import { commandOf, environmentOf, type Command } from './command.ts';
import { filesOf, IMAGE_DIRECTORY, setOutput, type Files } from './files.ts';
import { fixedIn, textIn, type Scope } from './scope.ts';
import { settingsOf } from './settings.ts';
import { constantOf, expressionOf, templateOf, type Text } from './text.ts';

/** The file that receives standard output, if another task reads it as `outputs.result`. */
const RESULT_FILE = '"$SKEIN_WORK_DIR/.result"';

export interface Pod {
  readonly files: Files;
  /** Later tasks add what they read: `result`, and `succeeded` for the items of a loop. */
  readonly wanted: Set<'result' | 'succeeded'>;
  readonly body: () => Draft;
}

export function podOf(template: InputNode, outer: Scope): Pod {
  const { fields, notes, spec } = outer.workflow;
  const kind = has(template, 'container') ? 'container' : 'script';
  const container = fields.map(template, kind) ?? template;
  const directory = fixedIn(container, 'workingDir', outer) ?? '';
  const files = filesOf(template, directory, outer);
  const own: [string, Text] = [
    'pod.name',
    [{ expression: "format('{0}-{1}', run.id, module.name)" }],
  ];
  const scope = { ...outer, values: new Map([...outer.values, ...files.paths, own]) };
  const image = imageOf(container, scope);
  const env = environmentOf(container, scope);
  if (kind === 'script') fields.required(container, 'source');
  const source = kind === 'script' ? textIn(container, 'source', scope) : undefined;
  const command = commandOf(container, image, env, source, scope);
  const services = servicesOf(template, scope);
  const settings = settingsOf(template, container, scope);
  for (const owner of [spec, template, container])
    fields.map(fields.map(owner, 'securityContext'), 'capabilities');
  const values = [
    directory,
    ...[...files.paths.values(), ...env.values(), ...scope.values.values()].flatMap(knownValues),
  ];
  const hasImage =
    command?.source !== undefined ||
    files.before.length > 0 ||
    needsImage(image, [command?.run ?? ''], values);
  if (!hasImage) notes.info(container, ...unneededImageNote(image));
  const enter = directory === '' ? [] : [`mkdir -p ${word(directory)}`, `cd ${word(directory)}`];
  if (hasImage && !directory.startsWith('/')) enter.unshift(`cd ${IMAGE_DIRECTORY}`);
  // Bash is closer to BusyBox's shell than dash is.
  const isSh = command?.shell === 'sh' && (hasImage || /debian|ubuntu/.test(image));
  const wanted: Pod['wanted'] = new Set();
  const body = (): Draft => {
    const draft = new Draft()
      .set('container', hasImage ? containerOf(image) : undefined)
      .set('services', services)
      .append(settings)
      .set('env', variablesOf(env))
      .set('inputs', files.inputs);
    const main = command && mainOf(command, isSh, enter, wanted.has('result'));
    const steps = stepsOf(main, files, wanted, scope.lacksValue, command?.checks);
    if (steps.length === 1 && steps[0] === main && main?.get('env') === undefined)
      draft.append(main!);
    else {
      main?.prepend('name', 'Run the command');
      draft.set('steps', steps);
    }
    return draft.set('outputs', files.outputs);
  };
  return { files, wanted, body };
}

function knownValues(text: Text): readonly string[] {
  return text.flatMap((part) => (typeof part === 'string' ? part : (part.samples ?? [])));
}

function imageOf(container: InputNode, scope: Scope): string {
  scope.workflow.fields.required(container, 'image');
  return templateOf(textIn(container, 'image', scope) ?? []) || 'missing';
}

function variablesOf(env: ReadonlyMap<string, Text>): YamlMap {
  return Object.fromEntries([...env].map(([name, value]) => [name, templateOf(value)]));
}

/** Skein starts a shell with `-e`, and bash also with `pipefail`. Argo's shells have neither. */
function shellOptions({ run, shell, flags = '' }: Command, isSh: boolean): string[] {
  if (shell === undefined) return [];
  const others = flags.replaceAll('e', '');
  return [
    ...(flags.includes('e') || !/[;\n]|(?<!&)&(?![&\d])/.test(run) ? [] : ['set +e']),
    ...(isSh || !/(?<!\|)\|(?!\|)/.test(run) ? [] : ['set +o pipefail']),
    ...(others === '' ? [] : [`set -${others}`]),
  ];
}

function mainOf(command: Command, isSh: boolean, enter: string[], hasResult: boolean): Draft {
  const { run, source, interpreter } = command;
  const setup = [...(hasResult ? [`exec > ${RESULT_FILE}`] : []), ...enter];
  if (source === undefined)
    return new Draft()
      .set('shell', isSh ? 'sh' : undefined)
      .set('run', [...setup, ...shellOptions(command, isSh), run].join('\n'));
  const constant = constantOf(source);
  if (interpreter !== undefined && setup.length === 0 && constant?.includes('${{') === false)
    return new Draft().set('shell', interpreter).set('run', constant);
  const file = '"$SKEIN_WORK_DIR/.script"';
  return new Draft()
    .set('env', { ARGO_SCRIPT: templateOf(source) })
    .set('run', [`printf %s "$ARGO_SCRIPT" > ${file}`, ...setup, `${run} ${file}`].join('\n'));
}

function stepsOf(
  main: Draft | undefined,
  files: Files,
  wanted: Pod['wanted'],
  lacksValue: Condition,
  checks: Command['checks'] = [],
): Draft[] {
  const step = (name: string, lines: readonly string[], condition?: string): Draft[] =>
    lines.length === 0
      ? []
      : [new Draft().set('name', name).set('if', condition).set('run', lines.join('\n'))];
  const result = [
    `touch ${RESULT_FILE}`,
    `cat ${RESULT_FILE}`,
    `value=$(cat ${RESULT_FILE})`,
    setOutput('result'),
  ];
  const failure = 'echo "a task whose output is needed did not run" >&2; exit 1';
  return [
    ...step(
      'Check the arguments',
      lacksValue === false ? [] : [failure],
      `\${{ ${conditionText(lacksValue)} }}`,
    ),
    ...checks.flatMap(([value, pattern]) =>
      step(
        'Check a value',
        [
          `echo ${word(`${value.expression} would become code in the script: pass it in env`)} >&2; exit 1`,
        ],
        `\${{ !matches(${expressionOf([value])}, ${literal(pattern)}) }}`,
      ),
    ),
    ...step('Place the inputs', files.before),
    ...(main === undefined ? [] : [main]),
    ...step(
      'Keep the outputs',
      [...(wanted.has('result') ? result : []), ...files.after],
      'always()',
    ),
    ...step(
      'Count the item',
      wanted.has('succeeded') ? ['echo _succeeded=true >> "$SKEIN_OUTPUT"'] : [],
    ),
  ];
}

/** A service with a command shares the node's network with the module, as sidecars share a pod's. */
function servicesOf(template: InputNode, scope: Scope): Draft {
  const { fields, notes } = scope.workflow;
  const services = new Draft();
  for (const [name, sidecar] of fields.named(template, 'sidecars')) {
    const image = imageOf(sidecar, scope);
    const env = environmentOf(sidecar, scope);
    const command = commandOf(sidecar, image, env, undefined, scope);
    if (command?.checks?.[0] !== undefined)
      notes.attention(sidecar, 'a value is inserted into code', 'pass it in `env`');
    notes.info(
      sidecar,
      `the sidecar ${quote(name)} listens on the node's network`,
      'give the service a `port` if several modules may run on one node',
    );
    services.set(
      serviceName(name),
      new Draft()
        .set('container', command === undefined ? image : containerOf(image))
        .set('env', variablesOf(env))
        .set(
          'run',
          command && [...shellOptions(command, command.shell === 'sh'), command.run].join('\n'),
        ),
    );
  }
  return services;
}
