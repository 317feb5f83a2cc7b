/** Combines the steps of a GitHub Actions job into one shell command. */
import type { InputNode } from '../../text/input.ts';
import { hasExpression } from '../../expressions/syntax.ts';
import { quote } from '../../text/problems.ts';
import { at, has, itemsOf, readEntries, markRead, textAt, textOf } from '../yaml-access.ts';
import { oneLine, type Notes } from '../notes.ts';
import { group, hereScript, indented, needsSubshell } from '../shell-text.ts';
import type { Artifacts, JobSettings } from './action-step.ts';
import { isWork, readAction } from './actions.ts';
import { outcomeVariable, UntranslatableError, type Expressions } from './expressions.ts';
import { shellOf } from './shells.ts';
import { preambleOf } from './preamble.ts';
import { exported } from './variables.ts';

export interface StepsOfJob {
  /** The ID of the job. */
  readonly id: string;
  readonly root: InputNode;
  readonly job: InputNode;
  readonly expressions: Expressions;
  readonly notes: Notes;
  readonly artifacts: Artifacts;
  /** The runner's default shell, for steps that do not name one. Undefined means bash. */
  readonly usualShell: string | undefined;
  /** The `defaults` of the job and of the workflow, in that order of precedence. */
  readonly defaults: readonly (InputNode | undefined)[];
  /** The IDs of the steps whose outputs are referenced. Filled while expressions are translated. */
  readonly asked: ReadonlySet<string>;
  /** The IDs of the steps whose `outcome` or `conclusion` is referenced. */
  readonly endings: ReadonlySet<string>;
  /** Shell lines that export the environment variables whose values exist only at run time. */
  readonly exports: readonly string[];
}

interface Part {
  readonly id: string | undefined;
  /** Shell comment lines to write above the step. */
  readonly title: readonly string[];
  readonly condition: string | undefined;
  readonly command: string;
  /**
   * A shell test that succeeds if the step is allowed to fail (`continue-on-error`). It is `'true'`
   * if the step may always fail.
   */
  readonly tolerated?: string | undefined;
  /** Whether the step runs in the exit trap, after the other steps have succeeded or failed. */
  readonly isLast: boolean;
}

export interface JobCommand {
  readonly run: string;
  readonly folder: string | undefined;
  readonly shell: string | undefined;
}

const STANDING = /\b(?:always|failure|cancelled)\s*\(/i;

export function readSteps(given: StepsOfJob, into: JobSettings): JobCommand {
  const { job, expressions, notes } = given;
  const steps = itemsOf(at(job, 'steps'));
  const folders = new Set(
    steps.filter(isCommand).map((step) => settingOf(given, step, 'working-directory') ?? '.'),
  );
  const copies = steps.some(
    (step) => textAt(step, 'uses')?.startsWith('actions/download-artifact') === true,
  );
  const [only = '.'] = folders;
  const common = folders.size === 1 && !copies && !hasExpression(only) ? only : '.';
  const alone = onlyScript(given, steps);
  if (alone !== undefined) {
    for (const step of steps.filter((each) => !isCommand(each))) readUses(given, step, into);
    return { ...alone, folder: common };
  }
  const parts = steps
    .map((step) => readStep(given, step, common, into))
    .filter(({ command }) => command !== '');
  const outputs = readEntries(at(job, 'outputs')).map(
    ({ key, value }): [string, string, InputNode] => [key, textOf(value) ?? '', value],
  );
  // The IDs of the steps that can write outputs after translation: `run` steps, and actions
  // translated into commands that use `GITHUB_OUTPUT`. A job output from any other step is lost and
  // is reported.
  const commands = new Set([
    ...steps.filter(isCommand).map((step) => textAt(step, 'id')),
    ...parts.filter(({ command }) => command.includes('GITHUB_OUTPUT')).map(({ id }) => id),
  ]);
  const lost = outputs.flatMap(([key, text, node]) => {
    const step = plainOutput(text)?.step;
    return step === undefined || commands.has(step)
      ? []
      : [
          `# ${notes.add(node, `the output ${quote(key)} came from an action and is no longer set`, 'write it in a command: echo "NAME=VALUE" >> "$SKEIN_OUTPUT"')}`,
        ];
  });
  const isPlain =
    given.asked.size === 0 &&
    outputs.every(([key, text]) => plainOutput(text)?.name === key) &&
    parts.every(
      ({ command }) => !command.includes('GITHUB_OUTPUT') || /\$\{?GITHUB_OUTPUT/.test(command),
    );
  const named = new Set(outputs.map(([, text]) => plainOutput(text)?.step));
  const tail = isPlain
    ? []
    : outputs.flatMap(([key, text, node]) => {
        try {
          return [
            `echo "${key}=${expressions.word(text, node).replaceAll(/^"|"$/g, '')}" >> "$SKEIN_OUTPUT"`,
          ];
        } catch (error) {
          if (!(error instanceof UntranslatableError)) throw error;
          return [
            `# ${notes.add(node, `the output ${quote(key)} cannot be converted: ${error.message}`, 'write it to "$SKEIN_OUTPUT" in a command')}`,
          ];
        }
      });
  const written = parts.map((part) =>
    isPlain ? { ...part, command: withPlainOutput(part, named) } : withOwnOutput(part),
  );
  const body = [...assemble(written, tail, given.endings), ...lost];
  const head = [...preambleOf(body, isPlain), ...given.exports];
  const run = [...head, ...body].join('\n');
  return {
    run: isOnlyComment(run) ? `${run}${run === '' ? '' : '\n'}true` : run,
    folder: common,
    shell: undefined,
  };
}

function isCommand(step: InputNode): boolean {
  return has(step, 'run');
}

function settingOf(
  { defaults, usualShell, job, root }: StepsOfJob,
  step: InputNode,
  key: 'shell' | 'working-directory',
): string | undefined {
  const found = [step, ...defaults.map((each) => at(each, 'run'))].map((each) => textAt(each, key));
  const text = found.find((each) => each !== undefined);
  return key === 'shell'
    ? (shellOf(text, [job, root]) ?? usualShell)
    : text?.replace(/(?<=.)\/$/, '');
}

function isShell(shell: string | undefined): boolean {
  return shell === undefined || /^(?:bash|sh|zsh)\b/.test(shell);
}

/**
 * If the job's only `run` step is a simple script in a non-shell language, returns that script
 * unchanged with its interpreter.
 */
function onlyScript(
  given: StepsOfJob,
  steps: readonly InputNode[],
): Omit<JobCommand, 'folder'> | undefined {
  const [step, ...more] = steps.filter(isCommand);
  if (
    step === undefined ||
    more.length > 0 ||
    ['if', 'env', 'continue-on-error'].some((key) => has(step, key))
  )
    return undefined;
  const shell = settingOf(given, step, 'shell');
  const run = textAt(step, 'run') ?? '';
  const isSayable =
    !run.includes('${{') && !run.includes('GITHUB_') && shell !== 'cmd' && shell !== 'powershell';
  return isShell(shell) || !isSayable || given.exports.length > 0 || has(given.job, 'outputs')
    ? undefined
    : { run: run.trim() === '' ? 'true' : run, shell };
}

function readStep(given: StepsOfJob, step: InputNode, common: string, into: JobSettings): Part {
  const { expressions, notes } = given;
  const written = textAt(step, 'if');
  const name = textAt(step, 'name');
  const title = name === undefined ? [] : [`# ${oneLine(name)}`];
  const id = textAt(step, 'id');
  const isLast = written !== undefined && STANDING.test(written);
  const part = { id, title, condition: undefined, isLast };
  if (!isCommand(step)) {
    const command = readUses(given, step, into).join('\n');
    const is = (action: string): boolean => textAt(step, 'uses')?.startsWith(action) === true;
    const isUpload = is('actions/upload-artifact');
    // An action with a status condition, such as an upload after a failure, moves to the exit trap.
    // A download stays in place, because later steps need its files.
    const isAtEnd = isLast && !is('actions/download-artifact') && !isOnlyComment(command);
    const hasCondition = written !== undefined && (isAtEnd || (!isLast && !isUpload));
    const condition = hasCondition ? conditionOfUses(expressions, step) : undefined;
    return {
      ...part,
      title: isOnlyComment(command) ? [] : title,
      condition: condition === 'true' ? undefined : condition,
      command,
      isLast: isAtEnd,
    };
  }
  try {
    const condition =
      written === undefined ? undefined : expressions.test(written, at(step, 'if')!);
    const command = commandOf(given, step, common);
    const tolerated = toleratedIf(given, step);
    return { ...part, condition: condition === 'true' ? undefined : condition, command, tolerated };
  } catch (error) {
    if (!(error instanceof UntranslatableError)) throw error;
    const what = `the step ${quote(name ?? oneLine(textAt(step, 'run') ?? '').slice(0, 60))} was dropped: ${error.message}`;
    return {
      ...part,
      isLast: false,
      command: `# ${notes.add(step, what, 'rewrite it with shell variables')}`,
    };
  }
}

/**
 * Translates the `if` of a `uses` step, so that it is grouped with adjacent steps that have the
 * same condition. Returns undefined if it cannot be translated.
 */
function conditionOfUses(expressions: Expressions, step: InputNode): string | undefined {
  try {
    return expressions.test(textAt(step, 'if') ?? '', at(step, 'if')!);
  } catch (error) {
    if (error instanceof UntranslatableError) return undefined;
    throw error;
  }
}

function isOnlyComment(command: string): boolean {
  return !/^(?!\s*#)\s*\S/m.test(command);
}

function readUses(
  { id, root, job, expressions, notes, artifacts }: StepsOfJob,
  step: InputNode,
  into: JobSettings,
): string[] {
  const uses = textAt(step, 'uses');
  if (uses === undefined)
    return [
      `# ${notes.add(markRead(step), 'this step has neither `run` nor `uses`', 'it was dropped')}`,
    ];
  const isAlone = itemsOf(at(job, 'steps')).every(
    (each) => !isCommand(each) && !isWork(textAt(each, 'uses') ?? ''),
  );
  const lines = readAction(
    {
      id,
      uses,
      step,
      job,
      root,
      notes,
      artifacts,
      condition: textAt(step, 'if'),
      isAlone,
      value: (template, node) => expressions.value(template, node),
      shell: (template, node) => expressions.shell(template, node),
      word: (template, node) => expressions.word(template, node),
    },
    into,
  );
  // The action produced no commands, so its `env` and `continue-on-error` do not matter. Mark them
  // as read to avoid needless notes.
  if (lines.every((line) => line.startsWith('#'))) {
    markRead(at(step, 'env'));
    at(step, 'continue-on-error');
  }
  return lines;
}

function commandOf(given: StepsOfJob, step: InputNode, common: string): string {
  const { expressions, notes } = given;
  const shell = settingOf(given, step, 'shell');
  const node = at(step, 'run')!;
  const text = (textOf(node) ?? '').trimEnd();
  const lines: string[] = [];
  for (const { key, value } of readEntries(at(step, 'env'))) {
    const content = textOf(value) ?? '';
    if (/^[A-Za-z_]\w*$/.test(key)) lines.push(...exported(key, expressions.word(content, value)));
    else
      notes.add(
        value,
        `the environment variable ${quote(key)} was dropped`,
        'use only letters, digits and _ in its name',
      );
  }
  const folder = settingOf(given, step, 'working-directory') ?? '.';
  if (folder !== common) lines.push(`cd ${expressions.word(folder, step)}`);
  if (shell === undefined && /[^|]\|(?![|&])/.test(text.replaceAll(/'[^']*'|"[^"]*"/g, '')))
    lines.push('set +o pipefail');
  if (isShell(shell)) lines.push(expressions.shell(withOutputs(text), node));
  else lines.push(scriptOf(shell!, text, expressions, node));
  return lines.join('\n');
}

/** Rewrites the deprecated `::set-output` workflow command into a write to `GITHUB_OUTPUT`. */
function withOutputs(command: string): string {
  return command.replaceAll(
    /\becho (["']?)::set-output name=([\w-]+)::(.*)\1[ \t]*$/gm,
    (_whole, quote: string, name: string, value: string) =>
      `echo ${quote}${name}=${value}${quote} >> "$GITHUB_OUTPUT"`,
  );
}

/**
 * Translates a step's `continue-on-error` into a shell test. Returns undefined if a failure of the
 * step always fails the job.
 */
function toleratedIf({ expressions }: StepsOfJob, step: InputNode): string | undefined {
  const written = textAt(step, 'continue-on-error') ?? 'false';
  return /^(?:true|false)$/.test(written)
    ? written === 'true'
      ? 'true'
      : undefined
    : expressions.test(written, at(step, 'continue-on-error')!);
}

/**
 * Returns shell text that writes a non-shell script to a file and runs it. The shell substitutes
 * the script's expressions.
 */
function scriptOf(shell: string, text: string, expressions: Expressions, node: InputNode): string {
  const form =
    ({ python: 'python3 {0}', pwsh: 'pwsh -File {0}' } as Record<string, string | undefined>)[
      shell
    ] ?? shell;
  if (!form.includes('{0}'))
    throw new UntranslatableError(`the shell ${quote(shell)} is not supported`);
  const quoted = (template: string): string => expressions.quoted(template, node);
  return hereScript(form, text, quoted, shell === 'pwsh' ? '.step.ps1' : '.step');
}

function plainOutput(text: string): { step: string; name: string } | undefined {
  const [, step, name] =
    /^\$\{\{\s*steps\.([\w-]+)\.outputs\.([\w-]+)\s*\}\}$/.exec(text.trim()) ?? [];
  return step === undefined || name === undefined ? undefined : { step, name };
}

/**
 * Redirects the step's `GITHUB_OUTPUT` to `SKEIN_OUTPUT` if a job output uses it, and to /dev/null
 * otherwise.
 */
function withPlainOutput({ id, command }: Part, named: ReadonlySet<string | undefined>): string {
  const isRead = id !== undefined && named.has(id);
  return command.replaceAll(
    /"?\$(?:GITHUB_OUTPUT\b|\{GITHUB_OUTPUT\})"?/g,
    isRead ? '"$SKEIN_OUTPUT"' : '/dev/null',
  );
}

function withOwnOutput(part: Part): Part {
  const { id, command } = part;
  return id === undefined || isOnlyComment(command)
    ? part
    : { ...part, command: `GITHUB_OUTPUT="$steps/${id}"\n${command}` };
}

/**
 * Wraps a step so that it cannot change the shell state of later steps. Also implements
 * `continue-on-error`, and records the step's outcome if it is referenced.
 */
function framed(part: Part, isEnd: boolean, endings: ReadonlySet<string>): string[] {
  const { id, command, tolerated } = part;
  if (command === '') return [];
  if (isOnlyComment(command)) return [command];
  const ending = id !== undefined && endings.has(id) ? outcomeVariable(id) : undefined;
  const failed = ending === undefined ? [] : [`${ending}=failure`];
  if (tolerated === undefined) {
    const isLast = isEnd && ending === undefined;
    const own = !isLast && needsSubshell(command) ? group(command) : command;
    return [...failed, own, ...(ending === undefined ? [] : [`${ending}=success`])];
  }
  return [
    ...failed,
    'set +e',
    group(`set -e\n${command}`),
    ...(ending === undefined && tolerated === 'true' ? [] : ['code=$?']),
    ...(ending === undefined ? [] : [`[ $code != 0 ] || ${ending}=success`]),
    ...(tolerated === 'true' ? [] : [`[ $code = 0 ] || ${tolerated} || exit $code`]),
    'set -e',
  ];
}

function assemble(
  parts: readonly Part[],
  tail: readonly string[],
  endings: ReadonlySet<string>,
): string[] {
  const last = parts.filter(({ isLast }) => isLast);
  const usual = parts.filter(({ isLast }) => !isLast);
  const lines: string[] = [];
  if (last.length > 0) {
    const body = last.flatMap(({ title, condition, command, tolerated }) => [
      ...title,
      ...conditional(condition, [
        group(`set -e\n${command}`),
        ...(tolerated === 'true'
          ? []
          : [`[ $? = 0 ] || ${tolerated === undefined ? '' : `${tolerated} || `}status=1`]),
      ]),
    ]);
    lines.push(
      'finish() {',
      indented(['status=$?', 'set +e', ...body, 'exit "$status"'].join('\n')),
      '}',
      'trap finish EXIT',
    );
  }
  const end = usual.findLastIndex(({ command }) => !isOnlyComment(command));
  for (let at = 0; at < usual.length;) {
    const { condition } = usual[at]!;
    const other = usual.findIndex((part, index) => index > at && part.condition !== condition);
    const next = condition === undefined ? at + 1 : other === -1 ? usual.length : other;
    const body = usual.slice(at, next).flatMap((part, index) => {
      const isEnd = at + index >= end && tail.length === 0;
      return [
        ...part.title,
        ...framed(part, isEnd, endings),
        ...(/GITHUB_(?:ENV|PATH)/.test(part.command) ? ['load_env'] : []),
      ];
    });
    lines.push(...conditional(condition, body));
    at = next;
  }
  return [...lines, ...tail];
}

function conditional(condition: string | undefined, body: readonly string[]): string[] {
  return condition === undefined || isOnlyComment(body.join('\n'))
    ? [...body]
    : [`if ${condition}; then`, indented(body.join('\n')), 'fi'];
}
