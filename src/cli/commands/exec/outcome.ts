/** Reports how the commands of `skein exec` ended: their standard output and the exit code. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { ModuleJson } from '../../../io/http/views/runs.ts';
import { waitForBlobQuietly } from '../../download/download.ts';
import { exitCodes } from '../../exit-codes.ts';
import { hasColour, line } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { EXEC_FAILED } from './flags.ts';
import { nameOf, type Delivery } from './results.ts';
import { STDOUT } from './script.ts';

const FAILURES_SHOWN_MAX = 10;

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
        throw new SkeinError('OPTION_INVALID', `Cannot write standard output: ${error.message}`, {
          hint: '',
        });
    });
}

/**
 * Describes the failures, and returns the exit code of the first. A failure of Skein takes
 * precedence.
 * @param words The command as typed.
 */
export function reportFailures(delivery: Delivery, words: readonly string[]): number {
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
  if (plan.local.items !== undefined) say(`${failed.length} of ${ended.length} items failed`);
  if (failed.some(({ result }) => result.error?.code === 'MODULE_OUTPUT'))
    say('name the files to download with --out, or use --no-out');
  const unsent = words.find((word) => isUnsent(delivery, word));
  if (unsent !== undefined) say(`${unsent} exists here but was not sent; to send it, use --in`);
  const codes = failed.map(({ result }) => exitCodeOf(result));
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

function isUnsent({ io, plan }: Delivery, word: string): boolean {
  if (path.isAbsolute(word) || /^\.{0,2}$/.test(word)) return false;
  const local = path.resolve(io.cwd, word);
  const { files, outputs } = plan.local;
  const isKnown = (known: string): boolean => `${known}${path.sep}`.startsWith(local + path.sep);
  return existsSync(local) && !outputs.some(isKnown) && !files.some((file) => isKnown(file.path));
}
