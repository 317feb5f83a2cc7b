/**
 * The driver of Python functions. It shares the pool of ../function, and its processes run the
 * program in skein_runner/.
 */
import { join } from 'node:path';
import { executorIdOf } from '../../../core/lib/gpus/warm.ts';
import { pythonRunnerPath } from '../../../programs.ts';
import { findTool } from '../../capabilities/tools.ts';
import { mergeEnvironments } from '../../shared/environment.ts';
import { PYTHON_IDLE_MS, PYTHON_WARM_COUNT } from '../../shared/limits.ts';
import type { Task } from '../driver.ts';
import type { Language } from '../function/language.ts';
import type { CallHead } from '../function/messages.ts';
import { pooledDriver } from '../function/pooled-driver.ts';
import { makeModuleDirectory } from '../../workdir/isolation/hand-over.ts';
import { isIsolated } from '../../workdir/isolation/module-user.ts';

type Environment = Readonly<Record<string, string>>;

/**
 * The settings that a process starts with. Python libraries read their environment when they are
 * imported, so a warm process fits only calls with the same settings.
 */
interface ProcessSettings {
  readonly env: Environment;
  /** The default size of the thread pools of numerical libraries. */
  readonly threads: number;
}

type PythonHead = CallHead & ProcessSettings;

const THREAD_VARIABLES = [
  'OMP_NUM_THREADS',
  'MKL_NUM_THREADS',
  'OPENBLAS_NUM_THREADS',
  'NUMEXPR_NUM_THREADS',
  'VECLIB_MAXIMUM_THREADS',
];

const python: Language = {
  extension: '.json',
  idleMs: PYTHON_IDLE_MS,
  warmCount: PYTHON_WARM_COUNT,
  // This signal is ignored by default, so it does no harm while the interpreter is starting.
  ...(process.platform !== 'win32' && { abortSignal: 'SIGURG' }),

  variantOf(head) {
    const { env, threads, sourceName } = head as PythonHead;
    return JSON.stringify([sourceName, threads, env]);
  },

  programOf(head, bundleFile, init) {
    const { env, threads, environment } = head as PythonHead;
    // The module's PATH is ignored, because the planner has matched the node's interpreter.
    const file = environment?.hasPython
      ? join(environment.prefix, 'bin', 'python')
      : findTool('python3', init.env['PATH'] ?? '');
    if (file === undefined)
      throw new Error(
        `python3 is not on the node's PATH${environment ? ': add python to `packages`' : ''}`,
      );
    const scripts = join(init.workDir, 'python-scripts');
    // The runner creates the directory when it needs it, but a module user cannot.
    if (isIsolated()) makeModuleDirectory(scripts);
    return {
      file,
      args: ['-u', pythonRunnerPath, bundleFile, scripts],
      env: withThreads(mergeEnvironments([init.env, env]), threads),
      channel: 'pipe',
    };
  },
};

export const pythonDriver = pooledDriver<'python'>(python, (task) => ({
  ...settingsOf(task),
  ...(reusesDirectory(task) && { reusesDirectory: true }),
}));

/**
 * Creating and deleting a directory costs more than the rest of a quick call. Only the calls of a
 * SkeinExecutor reuse one, because their files are discarded: a file that an unrelated process
 * wrote there could otherwise become another module's output.
 */
function reusesDirectory({ execution: { spec } }: Task): boolean {
  return (
    executorIdOf(spec) !== undefined &&
    spec.files?.outputs.every(({ optional }) => optional === true) === true
  );
}

function settingsOf({ env: all, execution }: Task): ProcessSettings {
  // The trace context differs for every call, so the process sets it for the call's duration.
  const { TRACEPARENT: _perCall, ...env } = all;
  return { env, threads: Math.max(1, Math.floor(execution.spec.requires.cpu)) };
}

function withThreads(env: Environment, threads: number): Environment {
  // The libraries fall back on OMP_NUM_THREADS, so setting the others would override it.
  if (env['OMP_NUM_THREADS'] !== undefined) return env;
  return { ...Object.fromEntries(THREAD_VARIABLES.map((name) => [name, `${threads}`])), ...env };
}
