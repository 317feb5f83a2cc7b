/** Reports how the commands of `skein exec` ended: their failures and the exit code. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { exitCodes, EXEC_FAILED } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import type { Batch } from './batches/batch.ts';
import { fragmentsOf, itemDirectories } from './command/fragments.ts';
import { expandPlaceholders } from './inputs/placeholders.ts';
import type { Plan, Task } from './compile.ts';
import { nameOf } from './delivery/layout.ts';
import type { Invocation } from './invocation.ts';
import { formatCount } from '../../../core/text/count.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';

const FAILURES_SHOWN_MAX = 10;
const OPEN_FAILED = /no such file|(?:not|unable to) (?:open|create)/i;
/** The exit code of a shell that did not find the program. */
const NOT_FOUND = 127;

interface EndedTask extends Task {
  readonly result: ModuleJson;
}

interface Outcome {
  readonly io: CliIo;
  readonly plan: Plan;
  readonly ended: readonly EndedTask[];
  readonly batch: Pick<Batch, 'isDone'>;
  /** The line that avoids what the command certainly lacks. */
  readonly advisedLine?: string | undefined;
}

interface FailureReport {
  /** The exit code of the first failure. A failure of Skein takes precedence. */
  readonly code: number;
  /** Whether every item failed and the report advises another command, so resuming would not help. */
  readonly needsOtherCommand: boolean;
}

/** Describes the failures. */
export function reportFailures(outcome: Outcome, { words, isShell }: Invocation): FailureReport {
  const { io, ended, plan, batch } = outcome;
  // The cluster repeats a delivered item if it loses the only copy. That attempt does not matter here.
  const failed = ended.filter(
    ({ item, result }) => result.phase !== 'succeeded' && !batch.isDone(item?.number ?? 1),
  );
  if (failed.length === 0) return { code: exitCodes.ok, needsOtherCommand: false };
  const say = (text: string): void => line(io.stderr, `skein: ${oneLine(text)}`);
  for (const task of failed.slice(0, FAILURES_SHOWN_MAX)) {
    const { error, node, phase, note, exitCode } = task.result;
    // A single command that exits with an ordinary code has given its own reason.
    if (task.item === undefined && error?.code === 'MODULE_EXIT' && exitCode! < 126) continue;
    const message =
      error === null ? undefined : withoutItemName(error.message, task.result, task.item?.argument);
    const where = node === '' ? '' : ` on ${node}`;
    say(
      `${nameOf(task.item ?? {})} ${phase === 'failed' ? 'failed' : `was ${phase}`}${where}: ${message ?? note}`,
    );
  }
  if (plan.local.items !== undefined)
    say(`${failed.length} of ${formatCount(ended.length, 'item')} failed`);
  if (failed.some(({ result }) => result.error?.code === 'MODULE_OUTPUT'))
    say('name the files to download with --out, or use --no-out');
  const codes = failed.map(({ result }) => exitCodeOf(result));
  const advice =
    codes[0] === NOT_FOUND && !isShell && /[\s=|;]/.test(words[0]!)
      ? 'the first argument was taken as the name of a program; to run it as a script, add --shell'
      : outcome.advisedLine &&
        `if the warning at the start explains this, run: ${outcome.advisedLine}`;
  const hint = advice ?? absentDirectoryHint(outcome, words, failed[0]!);
  if (hint !== undefined) line(io.stderr, `skein: ${advice ?? oneLine(hint)}`);
  return {
    code: codes.includes(EXEC_FAILED) ? EXEC_FAILED : codes[0]!,
    needsOtherCommand: advice !== undefined && failed.length === ended.length,
  };
}

/** The error of an item begins with its name or its path. */
export function withoutItemName(message: string, { item }: ModuleJson, argument?: string): string {
  const name = [item?.name, argument].find(
    (text) => text !== undefined && message.startsWith(`${text}: `),
  );
  return name === undefined ? message : message.slice(`${name}: `.length);
}

export function exitCodeOf({ error, exitCode }: ModuleJson): number {
  if (error?.code === 'MODULE_TIMEOUT') return exitCodes.timeout;
  const isOwn = error?.code === 'MODULE_EXIT' || error?.code === 'MODULE_MEMORY';
  return isOwn && exitCode !== null && exitCode > 0 ? exitCode : EXEC_FAILED;
}

/** Guesses that a command failed to write a path such as `out/{}`, because `out` does not exist. */
function absentDirectoryHint(
  { io }: Outcome,
  words: readonly string[],
  { item, result }: EndedTask,
): string | undefined {
  const paths = fragmentsOf(words);
  if (item === undefined || paths.includes('mkdir')) return undefined;
  const errors = result.tail
    .split('\n')
    .filter((text) => OPEN_FAILED.test(text))
    .join('\n');
  const blamed = paths.filter((text) => errors.includes(expandPlaceholders(text, item)));
  const absent = itemDirectories(blamed).find((text) => !existsSync(path.resolve(io.cwd, text)));
  return (
    absent && `there is no directory ${absent} here; to create it: mkdir -p ${shellQuote(absent)}`
  );
}
