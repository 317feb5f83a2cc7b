/**
 * Determines the result of a command that exited by itself: its values and files, or its error and
 * whether the module or the node caused it.
 */
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import type { ErrorCode } from '../../../errors.ts';
import { afterExitFailure, outOfMemoryMessage, type JobTools } from '../job.ts';
import type { JobFiles } from '../job-files.ts';
import type { CommandExit } from './launcher.ts';
import type { Cgroup } from '../../process/cgroups/cgroup.ts';
import type { MemoryUse } from '../../process/memory-watch.ts';
import type { JobHead, StagedFile } from '../../shared/messages.ts';
import { reportsNoSpace, spaceShortageOf } from '../../../ports/disk.ts';
import { nodeConditionSince } from '../../workdir/supervisor-directory.ts';
import { hasBomBeforeShebang, isExecFailure, whyMisread, whyNotExecuted } from './exec-failure.ts';
import { readOutput } from '../../workdir/output-file.ts';
import { stringify } from '../../../core/lib/values/output-values.ts';

const INCOMPLETE = 'the command reported a lack of space, so its files may be incomplete';

export interface Verdict {
  /** The error code, or '' on success. */
  readonly code: ErrorCode | '';
  readonly message: string;
  /** The output values as JSON text. */
  readonly values?: string;
  readonly taken?: readonly StagedFile[];
  /** A warning about a successful command. */
  readonly remark?: string;
}

/** The facts about an exited command from which its result is determined. */
export interface EndedCommand {
  readonly exit: CommandExit;
  /** The error of a step that failed for a reason other than its exit status. */
  readonly error?: { readonly code: ErrorCode; readonly message: string } | undefined;
  readonly memory: Pick<MemoryUse, 'peak' | 'oomKilled'>;
  readonly head: JobHead;
  /** The image of the command's container. */
  readonly image?: string | undefined;
  /** The cause that the module states for its own failure, as one with a `todo` does. */
  readonly cause?: string | undefined;
  readonly files: JobFiles;
  /** Returns the tail of the command's output. */
  readonly printed: () => string;
  /**
   * When the command started, as returned by `SupervisorDirectory.ensure`. It is used to detect
   * later disk problems.
   */
  readonly madeAt: number;
  readonly tools: Pick<JobTools, 'root'> & { readonly cgroup?: Cgroup };
}

/** The facts that decide whether a failure is the node's fault. */
type Circumstances = Pick<EndedCommand, 'head' | 'files' | 'madeAt' | 'tools'> &
  Partial<Pick<EndedCommand, 'printed'>>;

export async function verdictOn(command: EndedCommand): Promise<Verdict> {
  return await withFiles(command, await outcomeOf(command));
}

/** Returns the result of a command that did not start, because one of its services failed. */
export function verdictOnService(command: Circumstances, message: string): Promise<Verdict> {
  const { cgroup } = command.tools;
  return withFiles(
    command,
    cgroup?.limits !== undefined && (cgroup.oomKills() ?? 0) > 0
      ? failure(command, 'MODULE_MEMORY', `${message}: ${outOfMemoryMessage(0, cgroup)}`)
      : failure(command, 'MODULE_SERVICE', message),
  );
}

async function withFiles(command: Circumstances, verdict: Verdict): Promise<Verdict> {
  if (verdict.code === 'NODE_EXHAUSTED') await command.files.afterExhaustion();
  // A NODE_* error is not the module's fault. The module is requeued, so its output files are not
  // collected.
  const hasFailed = verdict.code !== '' && !verdict.code.startsWith('NODE_');
  return hasFailed ? { ...verdict, taken: await command.files.afterFailure() } : verdict;
}

async function outcomeOf(command: EndedCommand): Promise<Verdict> {
  const { code, signal } = command.exit;
  if (command.error?.code.startsWith('NODE_') === true)
    return { code: command.error.code, message: command.error.message };
  if (command.error !== undefined)
    return failure(command, command.error.code, command.error.message);
  if (code === 0) return success(command);
  if (isOomKilled(command)) {
    const { cgroup } = command.tools;
    const { peak } = command.memory;
    const why = outOfMemoryMessage(cgroup?.usage(peak).memory ?? peak, cgroup);
    const end = signal === null ? `exit code ${code}` : `ended by ${signal}`;
    return failure(command, 'MODULE_MEMORY', `${end}: ${why}`);
  }
  return signal === null
    ? failure(command, 'MODULE_EXIT', command.cause ?? exitMessage(code ?? -1, command))
    : failure(command, 'MODULE_SIGNAL', `ended by ${signal}`);
}

/** Where a cgroup counts OOM kills, it overrules the samples. */
function isOomKilled({ memory, tools }: EndedCommand): boolean {
  const kills = tools.cgroup?.oomKills();
  return kills === undefined ? memory.oomKilled : kills > 0;
}

async function success(command: EndedCommand): Promise<Verdict> {
  const { files } = command;
  const rejected = files.verify();
  if (rejected !== undefined) return rejected;
  // A module that deletes SKEIN_OUTPUT simply has no output values. A missing file is an error only
  // if the node had a disk problem while the module ran.
  if (!existsSync(files.output) && lackOf(command) !== '')
    return failure(command, 'MODULE_OUTPUT', 'the SKEIN_OUTPUT file is missing');
  const read = readOutput(files.output);
  if (!read.ok) return { code: 'MODULE_OUTPUT', message: read.message };
  const values = stringify(read.values);
  if (!files.hasAfterExit) return { code: '', message: '', values };
  // ffmpeg exits with 0 if the disk fills while it writes the end of a file.
  const isDoubtful = command.head.outputs.length > 0 && reportsNoSpace(command.printed());
  if (isDoubtful && lackOf(command) !== '') return failure(command, 'MODULE_OUTPUT', INCOMPLETE);
  const warning = isDoubtful && suspicionOf(command) !== '' && { remark: INCOMPLETE };
  try {
    return { code: '', message: '', values, taken: await files.afterSuccess(), ...warning };
  } catch (error) {
    return afterExitFailure(error);
  }
}

/**
 * Builds the result of a failed command. If the node ran out of resources, the
 * error gets a NODE_* code, so that the module is requeued. An effectful module is not requeued for
 * a lack of resources; its `retry` setting decides whether it runs again.
 */
function failure(command: Circumstances, code: ErrorCode, cause: string): Verdict {
  const explained = withRenameHint(command, cause);
  const message = command.tools.cgroup?.withProcessLimit(explained) ?? explained;
  const lack = lackOf(command);
  // The writes of other modules have failed too, even if no sample shows it.
  if (spaceShortageOf(lack) === 'work' && reportsNoSpace(command.printed?.() ?? ''))
    command.tools.root.diskPressure.noteFull(lack);
  if (lack !== '' && command.head.effectful) return { code, message: `${message}; ${lack}` };
  if (lack !== '') return { code: 'NODE_EXHAUSTED', message: `${lack}: ${message}` };
  return { code, message };
}

function withRenameHint({ files, printed }: Circumstances, cause: string): string {
  return files.hasMountedCaches && /\bEXDEV\b|cross-device link/i.test(printed?.() ?? '')
    ? `${cause}; a directory in or above a mounted cache cannot be renamed (EXDEV): use \`mv\`, delete the directory first, or set \`fixed-path: false\``
    : cause;
}

/**
 * A streaming run keeps the disk nearly full and frees space many times a second, so the samples
 * miss some shortages. Its commands are taken at their word. Any other command needs a sample.
 */
function lackOf(command: Circumstances): string {
  const { tools, madeAt, head } = command;
  const measured = nodeConditionSince(tools.root, madeAt);
  return measured === '' && head.streams === true ? suspicionOf(command) : measured;
}

function suspicionOf({ tools, printed }: Circumstances): string {
  return reportsNoSpace(printed?.() ?? '') ? tools.root.diskPressure.suspectedShortage() : '';
}

/** Explains the exit codes that have a special meaning in shells. */
function exitMessage(code: number, { files, printed, image }: EndedCommand): string {
  if (hasBomBeforeShebang(printed()))
    return `exit code ${code}: a script has a byte order mark (U+FEFF) before its \`#!\`: save it as UTF-8 without BOM`;
  const why =
    whyMisread(printed(), files, image) ??
    (isExecFailure(code, printed()) ? whyNotExecuted(printed(), files, image) : undefined);
  if (why !== undefined) return `exit code ${code}: ${why}`;
  if (code === 126) return 'exit code 126: the command was found but cannot be executed';
  if (code === 127)
    return `exit code 127: command not found${image === undefined ? '' : ` in the image ${image}`}`;
  const name = Object.entries(constants.signals).find(([, number]) => number === code - 128)?.[0];
  return name === undefined
    ? `exit code ${code}`
    : `exit code ${code}: a command was ended by ${name}`;
}
