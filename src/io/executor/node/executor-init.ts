import type { Clock } from '../../../ports/clock.ts';
import type { ModuleFunction } from '../../../ports/module-function.ts';
import type { Observer } from '../../../ports/observer.ts';
import type { EvaluateEnv, RemarkOnEnv } from '../shared/environment.ts';
import type { FileShelf } from './files.ts';

export interface ExecutorInit {
  /** Private to this node and this executor: what an earlier start left there is killed and removed. */
  readonly workDir: string;
  readonly nodeName: string;
  readonly nodeId: string;
  readonly observer: Observer;
  readonly clock: Clock;
  readonly registered?: Readonly<Record<string, ModuleFunction>>;
  /** Without it, `env` is passed on as it is. */
  readonly evaluate?: EvaluateEnv;
  /** What people should know of the values that a module reads, or ''. */
  readonly remarkOn?: RemarkOnEnv;
  /**
   * Most pooled processes at once; further functions of bundles wait. Each takes some 45 MB. Should be no less than the
   * slots when functions mostly wait for something. @default 4 for each core
   */
  readonly maxPooled?: number;
  /** Most launchers that the limits of the machine have room for. @default 64, and never more */
  readonly maxLaunchers?: number;
  /** Blobs on this disk, for modules with files. Without it they cannot be executed. */
  readonly files?: FileShelf;
  /** From SIGTERM (or the aborted signal) to SIGKILL. @default 5000 */
  readonly graceMs?: number;
}
