/** Reports how the commands of `skein exec` ended: their standard output and the exit code. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { isSkeinError, usageError } from '../../../errors.ts';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { isWithin } from '../../../pipeline/files/links.ts';
import { waitForBlobQuietly } from '../../download/download.ts';
import { exitCodes, EXEC_FAILED } from '../../exit-codes.ts';
import { hasColour, line } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { mentionedPaths } from './mentioned-paths.ts';
import { expandPlaceholders } from './placeholders.ts';
import { nameOf, type Delivery, type EndedTask } from './results.ts';
import { STDOUT, type Invocation } from './script.ts';
import { formatCount } from '../../../core/text/count.ts';

const FAILURES_SHOWN_MAX = 10;
/** The exit code of a shell that did not find the program. */
const NOT_FOUND = 127;

/** Writes the recorded standard output of each command, in the order of the items. */
export async function writeStdout({ io, client, ended, signal }: Delivery): Promise<void> {
  async function* content(): AsyncGenerator<Buffer> {
    for (const { result } of ended) {
      const ref = result.files[STDOUT];
      if (ref === undefined || ref.size === 0) continue;
      await waitForBlobQuietly(client, ref.cid);
      yield* await client.download(`/api/v1/blobs/${ref.cid}/content`, { signal });
    }
  }
  if (io.stdout.isTTY) {
    const writer = io.stdout.logWriter({ colours: hasColour(io, io.stdout), redraw: true });
    for await (const bytes of content()) writer.write(bytes);
    return writer.end();
  }
  await io.stdout
    .copyUnsanitized(Readable.from(content()))
    .catch((error: NodeJS.ErrnoException) => {
      if (isSkeinError(error) || signal.aborted) throw error;
      // A closed pipe is not an error, as in `skein exec … | head`.
      if (error.code !== 'EPIPE')
        throw usageError(`Cannot write standard output: ${error.message}`);
    });
}

/**
 * Describes the failures, and returns the exit code of the first. A failure of Skein takes
 * precedence.
 */
export function reportFailures(delivery: Delivery, { words, isShell }: Invocation): number {
  const { io, ended, plan } = delivery;
  const failed = ended.filter(({ result }) => result.phase !== 'succeeded');
  if (failed.length === 0) return exitCodes.ok;
  const say = (text: string): void => line(io.stderr, `skein: ${oneLine(text)}`);
  for (const task of failed.slice(0, FAILURES_SHOWN_MAX)) {
    const { error, node, phase, note, exitCode } = task.result;
    // A single command that exits with an ordinary code has given its own reason.
    if (task.item === undefined && error?.code === 'MODULE_EXIT' && exitCode! < 126) continue;
    const message = error === null ? undefined : withoutItemName(error.message, task.result);
    const where = node === '' ? '' : ` on ${node}`;
    say(
      `${nameOf(task)} ${phase === 'failed' ? 'failed' : `was ${phase}`}${where}: ${message ?? note}`,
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
      : missingPathAdvice(delivery, words, failed[0]!);
  if (advice !== undefined) say(advice);
  return codes.includes(EXEC_FAILED) ? EXEC_FAILED : codes[0]!;
}

/** The error of an item begins with its name, or for a file with its `listedPath`. */
function withoutItemName(message: string, { item }: ModuleJson): string {
  const named = `${item?.name}: `;
  if (message.startsWith(named)) return message.slice(named.length);
  return message.replace(/^\d{6}-\d+-[du]*\/.*?: /s, '');
}

function exitCodeOf({ error, exitCode }: ModuleJson): number {
  if (error?.code === 'MODULE_TIMEOUT') return exitCodes.timeout;
  const isOwn = error?.code === 'MODULE_EXIT' || error?.code === 'MODULE_MEMORY';
  return isOwn && exitCode !== null && exitCode > 0 ? exitCode : EXEC_FAILED;
}

/** Explains a failure by a local file or directory that the command mentions but did not have. */
function missingPathAdvice(
  { io, plan }: Delivery,
  words: readonly string[],
  { item }: EndedTask,
): string | undefined {
  const { files, folders, outputs, directories } = plan.local;
  const present = [io.cwd, ...[...files, ...folders].map((entry) => entry.path)];
  if (item?.file !== undefined) present.push(item.file.path);
  const isMissing = (text: string, known: readonly string[]): boolean => {
    const local = path.resolve(io.cwd, text);
    return existsSync(local) && !known.some((other) => isWithin(local, other));
  };
  const paths = mentionedPaths(words).map((text) => (item ? expandPlaceholders(text, item) : text));
  const sentOrExpected = [...present, ...outputs];
  const unsent = paths.find((text) => !path.isAbsolute(text) && isMissing(text, sentOrExpected));
  if (unsent !== undefined) return `${unsent} exists here but was not sent; to send it, use --in`;
  const created = [...present, ...directories];
  const parent = paths
    .map((text) => path.dirname(text))
    .find((text) => !path.isAbsolute(text) && isMissing(text, created));
  return (
    parent &&
    `the directory ${parent} exists here but not on the node; create it in the command, or send it with --in`
  );
}
