/** Runs the container engine's client for the commands that concern images. */
import type { FileHandle } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { ImageError } from '../../../ports/image-engine.ts';
import { failureText, lastLine, type Program } from '../../../process/run-program.ts';
import { callEngine, type Engine } from '../../../executor/capabilities/container-engine.ts';

/** The time allowed for pulling, saving or loading one container image. @limit files */
export const IMAGE_COMMAND_MS = 3_600_000;

/** The engines have no exit code for an unknown image, so their messages must be recognized. */
const UNKNOWN_IMAGE = /no such image|image not known|failed to find image|invalid reference/i;

/**
 * Runs a short command about an image. Returns its output, or undefined if there is no such image.
 * @throws Error with the client's last line.
 */
export async function query(engine: Engine, args: readonly string[]): Promise<string | undefined> {
  const { ok, stdout, stderr } = await callEngine(engine, args);
  if (ok) return stdout;
  if (UNKNOWN_IMAGE.test(stderr)) return undefined;
  if (stderr.trim() === '') throw new ImageError('exhausted', `${engine.name}: no answer`);
  throw new Error(`${engine.name}: ${lastLine(stderr)}`);
}

export interface TransferOptions {
  readonly input?: AsyncIterable<Uint8Array>;
  /** A file for the client's output, or a function that reads it to its end. */
  readonly output?: FileHandle | ((stream: AsyncIterable<Buffer>) => Promise<void>);
  readonly signal: AbortSignal;
  /** The value of `--module-nice`. podman unpacks and packs images in its client. */
  readonly nice: number;
}

/**
 * Runs a command that moves a whole image.
 * @throws Error with the client's last line, or the error of `input` or `output`.
 */
export async function transfer(
  engine: Engine,
  args: readonly string[],
  { input, output, signal, nice }: TransferOptions,
): Promise<void> {
  let unread: Error | undefined;
  async function* untilError(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      for await (const piece of source) yield piece;
    } catch (error) {
      unread = error as Error;
    }
  }
  const streams: Pick<Program, 'input' | 'output' | 'signal'> = {
    // A client that fails closes its input, and its own message is more useful than EPIPE.
    input: input && ((stdin) => pipeline(untilError(input), stdin).catch(() => undefined)),
    output: typeof output === 'function' ? output : output?.fd,
    signal,
  };
  const result = await callEngine(engine, args, IMAGE_COMMAND_MS, streams, nice);
  if (unread !== undefined) throw unread;
  if (!result.ok) throw new Error(`${engine.name} ${args[0]}: ${lastLine(failureText(result))}`);
}
