/** The interfaces between the supervisor and the drivers, and helpers that all drivers share. */
import { sizeText } from '../../core/text/size.ts';
import type { ErrorCode } from '../../errors.ts';
import type { Progress } from '../../ports/executor.ts';
import type { Cgroup } from '../process/cgroups/cgroup.ts';
import type { Cgroups } from '../process/cgroups/cgroups.ts';
import type { ChildWatch } from '../process/child-watch.ts';
import type { MemoryWatch } from '../process/memory-watch.ts';
import type { ModuleSpawner } from '../process/module-spawner.ts';
import type {
  CancelMode,
  InitHead,
  JobHead,
  ExitedHead,
  NoteHead,
  RemarkHead,
  ServiceHead,
  StagedFile,
  SummaryHead,
} from '../shared/messages.ts';
import { codeOfError, messageOfError } from '../shared/node-condition.ts';
import type { KeptLog, LiveLog, OutputLog } from '../process/output-log.ts';
import type { PipePool } from '../process/output-pipe.ts';
import type { ProcessKiller } from '../process/process-killer.ts';
import type { TreeQuery } from '../process/process-table.ts';
import type { StopSignals } from '../process/stop-signals.ts';
import type { SupervisorDirectory } from '../workdir/supervisor-directory.ts';
import { OutputProblem } from '../workdir/find-outputs.ts';
import type { HookTools } from '../hooks/hook.ts';
import { timeoutText } from '../../core/cell/spec/policy.ts';
import type { Line } from '../shared/lines.ts';

/** The part of a driver that runs in the supervisor. */
export interface JobFactory {
  /**
   * Creates a job without starting it.
   * @param headText The header of the `start` message as JSON text. Unlike `head`, it lacks the
   * file lists that were sent in separate messages.
   */
  create(id: number, head: JobHead, headText: string): Job;
  /** Handles a message that the driver's runner passed to `RunnerTools.send`. */
  receive?(message: object, body: string): void;
  /**
   * Whether the factory keeps processes for later jobs, so that the supervisor must stay. The factory
   * calls `JobTools.onPoolEmpty` when that ends.
   */
  hasPooled?(): boolean;
  /** Ends the idle processes on these devices (`gpuKeysOf`), and resolves once they are gone. */
  freeGpus?(keys: readonly string[]): Promise<unknown>;
  /** Ends idle processes if memory is scarce. Called every PROGRESS_READ_MS while any job runs. */
  freeMemory?(): void;
  /** See `CallStream.close` and `JobHead.stream`. */
  closeStream?(stream: number): void;
  /** Called when the supervisor exits. The factory must not start any process afterwards. */
  stop?(): void;
}

/** One execution in the supervisor. It enforces its own timeout, and calls `JobTools.onEnd` or `onReturned` exactly once. */
export interface Job {
  /**
   * Whether the job is killed at the fence deadline, which passes when the node has lost contact
   * with the leader for too long.
   */
  readonly exclusive: boolean;
  /** The job's own process group, if it has one. It is killed when the supervisor exits. */
  readonly processGroup?: number | undefined;
  /** The process groups of the job's services and steps, which are killed likewise. */
  readonly otherGroups?: readonly number[];
  /** @param body The body of the `start` message, as JSON text. */
  start(body: string): void;
  /**
   * Ends the job, even before `start`. If it is called repeatedly, the first code is reported, and
   * `now` overrides `grace`.
   */
  cancel(mode: CancelMode, code: ErrorCode): void;
  /**
   * Handles a stop signal that the job's processes have probably received too. A second signal could
   * break their clean-up, so they get one grace period before they are stopped in the usual way.
   */
  interrupt(): void;
  /** Receives the node's answer to `JobTools.onRequest`. */
  reply?(line: Line): void;
  /** Polls the job's progress and passes it to `JobTools.onProgress`. Called every PROGRESS_READ_MS. */
  readProgress?(): Promise<void>;
}

/**
 * Reports the end of a job, exactly once.
 * @param head An EndHead as JSON text.
 * @param values The output values as JSON text.
 * @param problem The reason the log could not be kept, or ''.
 * @param taken The files of the job's outputs.
 * @param logIndex The log's index, if it is short enough to be part of the result.
 */
export type JobEnd = (
  id: number,
  head: string,
  values: string,
  log: KeptLog | undefined,
  problem: string,
  taken: readonly StagedFile[],
  logIndex?: string,
) => void;

/** The services that the supervisor offers to all jobs. */
export interface JobTools extends HookTools {
  readonly init: InitHead;
  readonly root: SupervisorDirectory;
  readonly signals: StopSignals;
  readonly pipes: PipePool;
  readonly killer: ProcessKiller;
  readonly spawner: ModuleSpawner;
  /** It is set if the node has a delegated cgroup. */
  readonly cgroups?: Cgroups | undefined;
  readonly memory: MemoryWatch;
  /** `JobHead.gpus`, in the copy of the tools that a command job passes to its shells. */
  readonly gpus?: JobHead['gpus'];
  /** The jobs of all drivers that have not ended, by ID. */
  readonly jobs: ReadonlyMap<number, Job>;
  /** Writes to the node's log. */
  readonly notify: (note: NoteHead) => void;
  /** Kills all jobs and makes the supervisor exit with this reason. */
  readonly onFatal: (reason: string) => void;
  readonly onEnd: JobEnd;
  /** Reports that a job needs its slot no longer, while its result waits for a stop signal. */
  readonly onExited?: (id: number, head: ExitedHead) => void;
  /** Reports that a job of a stream has begun. */
  readonly onBegun?: (id: number) => void;
  /** Reports that a job of a stream will not begin. */
  readonly onReturned?: (id: number) => void;
  readonly children?: ChildWatch;
  /** Reports that a job's log file was created, or that its oldest segment was deleted. */
  readonly onLive: (id: number, live: LiveLog) => void;
  readonly onService: (id: number, service: ServiceHead) => void;
  readonly onRemark: (id: number, head: RemarkHead) => void;
  readonly onSummary: (id: number, head: SummaryHead) => void;
  readonly onProgress: (id: number, progress: Progress) => void;
  /**
   * Reports that the supervisor lacks the code that a job needs, such as a function bundle, so that
   * the node sends it again. See `JobRequest.onAbsent`.
   */
  readonly onAbsent: (id: number) => void;
  /** Forwards a message of a job's process to `JobRequest.onRequest`. */
  readonly onRequest?: (line: Line) => void;
  /** See `JobFactory.hasPooled`. */
  readonly onPoolEmpty?: () => void;
}

/** Finishes a job's log and then calls `onEnd`. The call is synchronous if the log has no file. */
export function endWithLog(
  id: number,
  log: OutputLog,
  head: string,
  values: string,
  onEnd: JobEnd,
  taken: readonly StagedFile[] = [],
): void {
  if (log.endWithoutFile()) onEnd(id, head, values, undefined, '', taken, log.shortIndex);
  else
    void log
      .finish()
      .then((kept) => onEnd(id, head, values, kept, log.problem, taken, log.shortIndex));
}

export function processGroupsOf(jobs: JobTools['jobs']): Set<number> {
  const groups = new Set<number>();
  for (const { processGroup, otherGroups = [] } of jobs.values()) {
    if (processGroup !== undefined) groups.add(processGroup);
    for (const group of otherGroups) groups.add(group);
  }
  return groups;
}

/**
 * Returns a query that matches one process group and every process whose SKEIN_EXECUTION variable
 * equals `mark`.
 */
export function treeOf(group: number | undefined, mark: string): TreeQuery {
  return {
    groups: new Set(group === undefined ? [] : [group]),
    owns: (found) => found === mark,
    known: new Map(),
  };
}

/** Returns the error message for an execution that Skein stopped with this code. */
export function stopMessage(
  code: ErrorCode,
  { timeoutMs, wholeTimeoutMs = timeoutMs }: Pick<JobHead, 'timeoutMs' | 'wholeTimeoutMs'> = {
    timeoutMs: 0,
  },
): string {
  switch (code) {
    case 'MODULE_TIMEOUT':
      return `ran longer than ${timeoutText(wholeTimeoutMs)}`;
    case 'MODULE_CANCELLED':
      return 'cancelled while running';
    case 'MODULE_FENCED':
      return 'killed because the node lost contact with the cluster: another node may take over this module, and it must not run twice at the same time';
    case 'NODE_STOPPING':
      return 'the node stopped while the module was running';
    case 'NODE_EXHAUSTED':
      return "stopped because the node's disk was full and this module was using the most space";
    default:
      return `stopped with ${code}`;
  }
}

/**
 * Returns the error message for a module hit by the OOM killer.
 * @param peak Its peak memory use in bytes, or 0 if unknown.
 */
export function outOfMemoryMessage(peak: number, cgroup?: Cgroup): string {
  const exceeded = cgroup?.memoryLimitMessage();
  if (exceeded !== undefined) return exceeded;
  const used = peak === 0 ? '' : ` (peak usage: ${sizeText(peak)})`;
  return `the system ran out of memory and killed one of the module's processes${used}`;
}

/** Converts an error from the `afterExit` hooks into the module's error. */
export function afterExitFailure(error: unknown): {
  readonly code: ErrorCode;
  readonly message: string;
} {
  const code = codeOfError(error);
  return {
    code: code === 'NODE_EXHAUSTED' ? code : 'MODULE_OUTPUT',
    message: error instanceof OutputProblem ? error.message : messageOfError(error),
  };
}
