import type { Clock } from '../../ports/clock.ts';
import type { ModuleFunction } from '../../ports/module-function.ts';
import type { Observer } from '../../ports/observer.ts';
import type { Confinement } from '../shared/confinement.ts';
import type { EvaluateEnv, RemarkOnEnv } from '../shared/environment.ts';
import type { FixedPathSupport } from '../shared/fixed-path.ts';
import type { CgroupTree } from '../shared/messages.ts';
import type { BlobFileStore } from './files.ts';
import type { Outcome, OutputSpec } from '../../core/cell/spec/types.ts';
import type { StartChildJob } from '../../ports/task-host.ts';
import type { Execution } from '../../ports/executor.ts';

export interface ExecutorInit {
  /**
   * A directory that only this executor uses. Processes left by an earlier executor with the same
   * directory are killed, and their files are deleted.
   */
  readonly workDir: string;
  readonly nodeName: string;
  readonly nodeId: string;
  readonly observer: Observer;
  readonly clock: Clock;
  readonly registered?: Readonly<Record<string, ModuleFunction>>;
  /** Without it, tasks cannot start jobs. */
  readonly startChildJob?: StartChildJob;
  /** The restrictions of modules. By default there are none. */
  readonly confinement?: Confinement;
  /** The value of `--module-nice`. Without it, modules have the node's priority. */
  readonly nice?: number;
  /** The result of `claimCgroups`. With it, each execution gets a cgroup. Limits need it. */
  readonly cgroups?: CgroupTree | undefined;
  /** The result of `probeFixedPath`. Without it, no module gets the fixed path. */
  readonly fixedPath?: FixedPathSupport | undefined;
  /** Evaluates expressions in `env`. If it is omitted, `env` is passed on unchanged. */
  readonly evaluate?: EvaluateEnv;
  /** Returns a note for the user about the values that a module reads, or ''. */
  readonly remarkOn?: RemarkOnEnv;
  /** Throws if an execution would misread its row of a table that a module wrote. */
  readonly checkRow?: (execution: Execution) => void;
  /** Adds the rows of the tables among its outputs to a success. It must not reject. */
  readonly withRows?: (
    outcome: Outcome,
    outputs: readonly OutputSpec[],
    pathOf: BlobFileStore['pathOf'],
  ) => Promise<Outcome>;
  /**
   * The maximum number of processes that run bundled functions. Each takes about 45 MB, and
   * functions wait when all are busy. If functions mostly wait for I/O, use at least the number of
   * slots.
   * @default 4 per core
   */
  readonly maxPooled?: number;
  /**
   * A higher maximum that applies unless memory is scarce. Functions that reserve a fraction of a
   * slot need more processes than there are slots.
   * @default `maxPooled`
   */
  readonly maxPooledWithFreeMemory?: number;
  /**
   * The maximum number of launchers that the system's resource limits allow.
   * @default 1024, which is also the upper bound
   */
  readonly maxLaunchers?: number;
  /** The share of runs that are traced. If it is set, executions get a trace context. */
  readonly traceRatio?: number | undefined;
  /** The local blob store. Modules with files cannot run without it. */
  readonly files?: BlobFileStore;
  /**
   * The time from SIGTERM, or from aborting a function's signal, to SIGKILL.
   * @default 5000
   */
  readonly graceMs?: number;
  /**
   * The least time for which the supervisor stays after the last execution.
   * @default 30000
   */
  readonly supervisorIdleMs?: number;
  /**
   * The supervisor's entry point, which must be built from the same source as this executor.
   * @default the one that belongs to this program
   */
  readonly supervisorProgram?: string | undefined;
}
