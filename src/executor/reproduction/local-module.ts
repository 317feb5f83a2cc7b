/** Runs a reproduced module, or a shell with its environment, in the foreground. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { singleQuote } from '../../core/text/shell-quote.ts';
import { evaluateEnv } from '../../pipeline/expressions/expressions.ts';
import type { Execution } from '../../ports/executor.ts';
import { scriptOf } from '../../records/actions.ts';
import type { StepsSpec } from '../../records/steps.ts';
import { decodeServices } from '../../upgrade/services/stored-services.ts';
import { startOf } from '../drivers/command/command-process.ts';
import { commandEnvironment } from '../drivers/command/driver.ts';
import { withoutScriptVariables } from '../drivers/command/program.ts';
import { findShell, type Shell } from '../drivers/command/shell.ts';
import { withTemporaryHome } from '../drivers/command/temporary-home.ts';
import {
  makeStepDirectory,
  readStepFiles,
  stepDirectoryPath,
} from '../drivers/steps/step-files.ts';
import { StepState } from '../drivers/steps/step-state.ts';
import type { Variables } from '../hooks/hook.ts';
import {
  environmentOf,
  expressionContextOf,
  type ExecutionSite,
} from '../node/execution-message.ts';
import { baseEnvironment } from '../shared/environment.ts';
import { MARKER_VARIABLE, type ProgramHead } from '../shared/messages.ts';
import { executionPaths, type ExecutionDirectory } from '../workdir/working-directory.ts';
import type { Reproduction } from './directory.ts';

/** In the interactive shell, this variable holds the reproduction's directory. */
const SHELL_VARIABLE = 'SKEIN_DEBUG_DIR';
/**
 * Matches the variables that any login has. The user's others are withheld, because a variable that
 * only the user has is a common reason why a command fails only on a node.
 */
const LOGIN_VARIABLE =
  /^(?:PATH|HOME|USER|LOGNAME|SHELL|TERM|TMPDIR|TZ|LANG|LC_\w+|(?:HTTPS?|NO)_PROXY|SYSTEMROOT|USERPROFILE|TE?MP|PATHEXT|COMSPEC)$/i;
/**
 * Matches the variables with which a shell runs code or changes files when it opens or prompts. The
 * interactive shell does not get them, but `run` does. Bash reads `ENV` only in POSIX mode.
 */
const STARTUP_VARIABLE =
  /^(?:PROMPT_COMMAND|PS\d|BASH_.*|(?:BASH|SHELL)OPTS|POSIXLY_CORRECT|POSIX_PEDANTIC|MAIL(?:PATH|CHECK)|HISTFILE|INPUTRC|LD_(?:PRELOAD|AUDIT)|DYLD_INSERT_LIBRARIES)$/;
/** A shell reports a death by signal as this plus the signal's number. */
const SIGNAL_EXIT_BASE = 128;
const INTERRUPTED = SIGNAL_EXIT_BASE + constants.signals.SIGINT;

type UserEnvironment = Readonly<Record<string, string | undefined>>;
type Start = ReturnType<typeof startOf>;

export class LocalModule {
  readonly #execution: Execution;
  readonly #folder: ExecutionDirectory;
  readonly #program: ProgramHead | undefined;
  readonly #site: ExecutionSite;
  readonly #shell: Shell | undefined;
  readonly #mark: string;
  readonly #command: string;
  /** The variables that stand in for those of the node. */
  readonly #inherited: Variables;
  readonly #env: Record<string, string>;

  /** @throws SkeinError MODULE_SPAWN if an expression cannot be evaluated. */
  constructor(
    { execution, nodeName, folder, places, program }: Reproduction,
    user: UserEnvironment,
  ) {
    const { spec } = execution;
    const { action, secrets: secretNames = [] } = spec;
    const secrets = secretNames.map((name) => ({ name, value: user[name] ?? '' }));
    this.#execution = { ...execution, secrets };
    this.#folder = folder;
    // The output of `skein exec` goes to the terminal instead of a file.
    this.#program = program && { ...program, stdout: '' };
    this.#site = { nodeName, folderOf: () => folder.path };
    this.#shell = findShell(user['PATH'] ?? '');
    this.#mark = user[MARKER_VARIABLE] ?? 'debug';

    const isInShell = user[SHELL_VARIABLE] === folder.path;
    const passed = Object.entries(user).filter(
      ([name]) => isInShell || LOGIN_VARIABLE.test(name) || secretNames.includes(name),
    );
    const base = baseEnvironment(Object.fromEntries(passed));
    const hasOwnHome = spec.temporaryHome === true || spec.sandbox === true;
    this.#inherited = hasOwnHome ? withTemporaryHome(base, folder) : base;

    const written = environmentOf(this.#execution, evaluateEnv, this.#site);
    const { command, env } = decodeServices({
      command: action.type === 'steps' ? action.services : (scriptOf(action) ?? ''),
      env: program === undefined ? written : withoutScriptVariables(written),
    });
    this.#command = command;
    this.#env = { ...commandEnvironment(this.#execution, env, nodeName), ...places };
    // The shell began with the module's variables, so a different value is the user's experiment.
    if (isInShell)
      for (const [name, value] of Object.entries(this.#env)) this.#env[name] = user[name] ?? value;
  }

  /** Runs the command or all steps, and returns the exit code. */
  run(say: (text: string) => void): Promise<number> {
    const { action } = this.#execution.spec;
    if (action.type === 'steps') return this.#runSteps(action, say);
    writeFileSync(this.#folder.output, '');
    return exitCodeOf(this.#startOf(this.#command, this.#env, this.#folder), 'ignore');
  }

  /** Opens an interactive shell in which `run` runs the module. Returns its exit code. */
  openShell(): Promise<number> {
    const { path, work } = this.#folder;
    const { env } = this.#startOf(':', this.#env, this.#folder);
    const shell = this.#shell!;
    const startup = join(path, 'shellrc');
    const isBash = shell.name === 'bash';
    const lines = [
      ...(isBash ? [] : ['unset ENV']),
      "PS1='(skein debug) $ '",
      `HISTFILE=${singleQuote(join(path, 'history'))}`,
      `run() { ${singleQuote(join(path, 'run'))}; }`,
    ];
    writeFileSync(startup, `${lines.join('\n')}\n`);
    const variables = Object.entries({ ...env, ...this.#program?.env });
    const start = {
      argv: [shell.path, ...(isBash ? ['--rcfile', startup] : []), '-i'],
      env: {
        ...Object.fromEntries(variables.filter(([name]) => !STARTUP_VARIABLE.test(name))),
        ...(!isBash && { ENV: startup }),
        [SHELL_VARIABLE]: path,
      },
      cwd: join(work, this.#program?.directory ?? ''),
    };
    return exitCodeOf(start, 'inherit');
  }

  /** Stops at the first step that fails, so that no clean-up step removes the evidence. */
  async #runSteps({ steps }: StepsSpec, say: (text: string) => void): Promise<number> {
    const module = this.#folder;
    const context = expressionContextOf(this.#execution, this.#site);
    const state = new StepState({
      context: { ...context, paths: executionPaths(module.path) },
      env: this.#env,
      nodePath: this.#inherited['PATH'] ?? '',
      work: module.work,
      signal: new AbortController().signal,
      status: () => 'success',
    });
    for (const [index, step] of steps.entries()) {
      if (!(await state.shouldRun(step))) {
        state.record(step.id, 'skipped', 'skipped');
        continue;
      }
      say(`step ${index + 1}: ${await state.nameOf(step)}`);
      const mayFail = await state.mayFail(step);
      const { env } = await state.settingsOf(step);
      rmSync(stepDirectoryPath(module, index), { recursive: true, force: true });
      const folder = makeStepDirectory(module, index);
      const code = await exitCodeOf(this.#startOf(step.command, env, folder), 'ignore');
      if (code === INTERRUPTED || (code !== 0 && !mayFail)) return code;
      const exports = readStepFiles(folder);
      state.admit(exports);
      state.record(step.id, code === 0 ? 'success' : 'failure', 'success', exports);
    }
    return 0;
  }

  #startOf(command: string, env: Variables, folder: ExecutionDirectory): Start {
    return startOf({
      command,
      program: this.#program,
      folder,
      env,
      mark: this.#mark,
      log: { mask: undefined },
      tools: { shell: this.#shell, init: { env: this.#inherited, openFiles: 0 } },
    });
  }
}

/** @param stdin On a node, a command has no standard input. */
async function exitCodeOf({ argv, env, cwd }: Start, stdin: 'ignore' | 'inherit'): Promise<number> {
  const child = spawn(argv[0]!, argv.slice(1), { cwd, env, stdio: [stdin, 'inherit', 'inherit'] });
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
  return code ?? SIGNAL_EXIT_BASE + constants.signals[signal];
}
