/** Runs the container engine's client for the commands that concern images. */
import { spawn } from 'node:child_process';
import type { FileHandle } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { ImageError } from '../../ports/image-engine.ts';
import { callEngine, engineEnvironment, type Engine } from '../containers/engine.ts';

/** The time allowed for pulling, saving or loading one container image. @limit files */
const IMAGE_COMMAND_MS = 3_600_000;
const ERROR_LENGTH_MAX = 4096;

/** The engines have no exit code for an unknown image, so their messages must be recognized. */
const UNKNOWN_IMAGE = /no such image|image not known|failed to find image|invalid reference/i;

/**
 * Runs a short command about an image. Returns its output, or undefined if there is no such image.
 * @throws ImageError
 */
export async function query(engine: Engine, args: readonly string[]): Promise<string | undefined> {
  const { ok, stdout, stderr } = await callEngine(engine, args);
  if (ok) return stdout;
  if (UNKNOWN_IMAGE.test(stderr)) return undefined;
  throw new ImageError('unavailable', `${engine.name}: ${lastLine(stderr) || 'no answer'}`);
}

export interface TransferOptions {
  readonly input?: AsyncIterable<Uint8Array>;
  readonly output?: FileHandle;
  readonly signal: AbortSignal;
}

/**
 * Runs a command that moves a whole image.
 * @throws Error with the client's last line, or the error of `input`.
 */
export async function transfer(
  engine: Engine,
  args: readonly string[],
  { input, output, signal }: TransferOptions,
): Promise<void> {
  const client = spawn(engine.path, args, {
    cwd: '/',
    env: engineEnvironment(),
    stdio: [input === undefined ? 'ignore' : 'pipe', output?.fd ?? 'ignore', 'pipe'],
    timeout: IMAGE_COMMAND_MS,
    signal,
  });
  let stderr = '';
  client.stderr!.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-ERROR_LENGTH_MAX);
  });
  const ended = new Promise<string>((resolve) => {
    client.on('error', ({ message }) => resolve(message));
    client.on('close', (code, killedBy) =>
      resolve(code === 0 ? '' : lastLine(stderr) || `it ended with ${killedBy ?? `code ${code}`}`),
    );
  });
  let unread: Error | undefined;
  async function* untilError(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      for await (const piece of source) yield piece;
    } catch (error) {
      unread = error as Error;
    }
  }
  // A client that fails closes its input, and its own message is more useful than EPIPE.
  if (input !== undefined) await pipeline(untilError(input), client.stdin!).catch(() => undefined);
  const failure = await ended;
  if (unread !== undefined) throw unread;
  if (failure !== '') throw new Error(`${engine.name} ${args[0]}: ${failure}`);
}

function lastLine(text: string): string {
  return text.trim().split('\n').at(-1)!;
}
