/** The public types of the client. The reference is generated from these comments. */
import type { InputOf, ResultOf, Task } from '../types.ts';

/** The options of `connect`. Without `api` or `dataDir`, it finds nodes as the command line does. */
export interface ConnectOptions {
  /** The URLs of nodes of one cluster, which are tried in order. The default is `SKEIN_API`. */
  readonly api?: string | readonly string[] | undefined;
  /** The data directory of a node on this machine. The default is `SKEIN_DATA_DIR`. */
  readonly dataDir?: string | undefined;
  /** The bearer token for the URLs. The default is `SKEIN_HTTP_TOKEN`. */
  readonly token?: string | undefined;
  /** The SHA-256 fingerprints of the only trusted certificates. The default is `SKEIN_TLS_FINGERPRINT`. */
  readonly tlsFingerprint?: string | readonly string[] | undefined;
  /** The certificate authorities to trust instead of the usual ones, as the content of a PEM file. */
  readonly ca?: string | Uint8Array | undefined;
}

/** The options of every method that starts a run. */
export interface SubmitOptions {
  /**
   * Any text. It makes a repeated submission return the first run. Unless it has up to 120 letters,
   * digits and `._:-`, the cluster stores its digest.
   */
  readonly key?: string | undefined;
}

/** The options of `submit`, `run` and `trigger`. */
export interface JobOptions extends SubmitOptions {
  /** Starts the job after a duration such as `'2h'`, or at a time. It holds no slot until then. */
  readonly delay?: string | Date | undefined;
  /** A key. The job cancels those of the same task and key whose `delay` has not ended. It needs `delay`. */
  readonly debounce?: string | undefined;
  /** Any text. While a job of the same task and value is unfinished, the call returns it and starts none. That job itself can start a successor, which takes over the value. */
  readonly unique?: string | undefined;
  /** The name of a lock that the task holds while it runs. All tasks in the cluster share the names. */
  readonly mutex?: string | undefined;
  /** Starts the task only while fewer than `max` tasks in the cluster run with this `key`. With `per`, such as `'1s'`, it counts those that have started in that time instead. */
  readonly limit?:
    | { readonly key: string; readonly max: number; readonly per?: string }
    | undefined;
}

/** The options of `run` and `map`. */
export interface RunOptions extends SubmitOptions {
  /** Cancels the run when it aborts. The call then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a run's methods that wait. */
export interface WaitOptions {
  /** Stops the waiting when it aborts, and throws its reason. The run continues. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `download`. By default, it saves the outputs that no task takes as inputs. */
export interface DownloadOptions extends WaitOptions {
  /** Saves the outputs of the task with this name, even if the run has failed. */
  readonly task?: string | undefined;
  /** Saves the outputs with this name, even if the run has failed. */
  readonly output?: string | undefined;
}

/** The input may be omitted if the task needs none. */
type InputAnd<I, Options> = undefined extends I
  ? [input?: I, options?: Options]
  : [input: I, options?: Options];

/** The output values of each module of a pipeline file, by the module's name. */
export type PipelineResult = Record<string, Record<string, unknown>>;

/**
 * The client that `connect` returns. It keeps the process alive only while a call is in progress.
 * If a request fails, it throws an error whose `code` is one of Skein's error codes.
 */
export interface TaskClient {
  /** Runs a task with all that it needs, and returns its result. */
  run<I, R>(task: Task<I, R>, ...rest: InputAnd<NoInfer<I>, RunOptions & JobOptions>): Promise<R>;
  /**
   * Runs a task for each input, and returns the results in order. This takes one run, or one for
   * each input if the task has dependencies or a condition. If a call fails, the `TaskError` has its
   * `index`.
   */
  map<I, R>(task: Task<I, R>, inputs: readonly NoInfer<I>[], options?: RunOptions): Promise<R[]>;
  /** Starts a task, and returns once the cluster has stored the run. */
  submit<I, R>(task: Task<I, R>, ...rest: InputAnd<NoInfer<I>, JobOptions>): Promise<Run<R>>;
  /** Starts a pipeline file with these parameters. Paths are relative to the working directory. */
  submitFile(
    file: string,
    params?: Readonly<Record<string, unknown>>,
    options?: SubmitOptions,
  ): Promise<Run<PipelineResult>>;
  /** Starts a task that `skein trigger add` has registered. `T` is the type of that task. For a registered pipeline, the input is an object of its parameters. */
  trigger<T extends Task<never, unknown> = Task<unknown, unknown>>(
    name: string,
    ...rest: InputAnd<InputOf<T>, JobOptions>
  ): Promise<Run<ResultOf<T>>>;
  /** Returns an existing run. `T` is the type of its task. */
  attach<T extends Task<never, unknown>>(id: string): Run<ResultOf<T>>;
  /** Returns an existing run of this task. Its `result` throws if the run is of another task. */
  attach<R>(task: Task<never, R>, id: string): Run<R>;
}

/** A run on the cluster. */
export interface Run<R> {
  /** The ID for `attach`, the command line and the web UI. */
  readonly id: string;
  /** Waits for the result, or throws a `TaskError`. A cancelled run has the code `RUN_CANCELLED`. */
  result(options?: WaitOptions): Promise<R>;
  /** Returns the current progress. */
  progress(): Promise<RunProgress>;
  /** Yields the progress when it has changed, up to four times a second, until the run ends. */
  watch(options?: WaitOptions): AsyncIterable<RunProgress>;
  /** Yields the lines that the tasks print, from the start until the run ends. */
  logs(options?: WaitOptions): AsyncIterable<LogLine>;
  /**
   * Waits for the run to succeed, saves its files in a directory, and returns their absolute paths.
   * It replaces files of the same names without a backup and leaves all others, so give each result
   * its own directory.
   */
  download(directory: string, options?: DownloadOptions): Promise<string[]>;
  /** Cancels the run. It does nothing if the run has ended. */
  cancel(): Promise<void>;
}

/** The state of a run at one moment. */
export interface RunProgress {
  /** The run has ended if this is `succeeded`, `failed` or `cancelled`. */
  readonly phase: 'queued' | 'running' | 'paused' | 'succeeded' | 'failed' | 'cancelled';
  /** The number of tasks and items that have ended. */
  readonly done: number;
  /** The number of tasks and items. It grows when a task fans out. */
  readonly total: number;
  /** The tasks and items that are running. */
  readonly running: readonly TaskProgress[];
}

/** What a running task has last passed to `progress`. */
export interface TaskProgress {
  /** The name of the task. */
  readonly task: string;
  /** The name with the index of an item, such as `resize[3]`. */
  readonly module: string;
  /** A number from 0 to 1, or null if the task has reported none. */
  readonly fraction: number | null;
  /** The message, which is empty if the task has reported none. */
  readonly message: string;
}

/** One line that a task has printed. */
export interface LogLine {
  /** The name of the task. */
  readonly task: string;
  /** The name with the index of an item, such as `resize[3]`. */
  readonly module: string;
  /** The line without its line break. Very long lines are split. */
  readonly text: string;
}
