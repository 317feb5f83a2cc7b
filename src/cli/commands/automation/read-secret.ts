/** Reads the value of a secret from standard input. On a terminal, it prompts and does not echo. */
import {
  SECRET_BYTES_MAX,
  secretNotText,
  secretTooLarge,
} from '../../../core/cell/secrets/checks.ts';
import { SkeinError } from '../../../errors.ts';
import { line, type CliIo } from '../../io.ts';
import { decodeBytes } from '../../../pipeline/text/decode-text.ts';

interface Terminal {
  readonly isTTY?: boolean;
  setRawMode?(isRaw: boolean): unknown;
}

const INTERRUPT = '\x03';
const ERASE_LINE = '\x15';
const ERASE = ['\x7f', '\b'];
/** Enter, and Ctrl-D. */
const END = ['\r', '\n', '\x04'];
/** Input that follows Enter within this time was pasted together with it. */
const PASTE_MS = 100;

/** Returns the value without its final newline, or undefined after Ctrl-C at the prompt. */
export async function readSecretValue(io: CliIo, name: string): Promise<string | undefined> {
  const value = await readValue(io, name);
  // A value of several lines, such as a private key, may need its white space.
  if (value !== undefined && value !== value.trim() && /^.+$/.test(value.trim()))
    line(
      io.stderr,
      `warning: the value of ${name} ${value === value.trimEnd() ? 'starts' : 'ends'} with a space or a line break. If that is a mistake, set it again`,
    );
  return value;
}

async function readValue(io: CliIo, name: string): Promise<string | undefined> {
  const terminal = io.stdin as Terminal;
  if (terminal.isTTY !== true) return (await readPiped(io.stdin)).replace(/\r?\n$/, '');
  terminal.setRawMode?.(true);
  io.stderr.write(`Value of ${name} (not shown): `);
  const input = io.stdin[Symbol.asyncIterator]();
  try {
    return await readTyped(input, name);
  } finally {
    terminal.setRawMode?.(false);
    io.stderr.write('\n');
    (io.stdin as { destroy?(): void }).destroy?.();
  }
}

async function readPiped(stdin: CliIo['stdin']): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stdin) {
    chunks.push(Buffer.from(chunk));
    bytes += chunks.at(-1)!.length;
    if (bytes > SECRET_BYTES_MAX + '\r\n'.length) throw secretTooLarge();
  }
  const decoded = decodeBytes(Buffer.concat(chunks));
  if ('fault' in decoded) throw secretNotText();
  return decoded.text;
}

/**
 * Reads one line. Pasted text of several lines is read to its end and refused. Otherwise the first
 * line would become the value, and the shell would run the others.
 */
async function readTyped(
  input: AsyncIterator<Buffer | string>,
  name: string,
): Promise<string | undefined> {
  const decoder = new TextDecoder();
  let typed: string[] = [];
  let hasEnded = false;
  let hasMore = false;
  for (;;) {
    const next: IteratorResult<Buffer | string> | undefined = await (hasEnded
      ? within(PASTE_MS, input.next())
      : input.next());
    if (next === undefined || next.done === true) break;
    for (const key of decoder.decode(Buffer.from(next.value), { stream: true })) {
      if (key === INTERRUPT) return undefined;
      if (END.includes(key)) hasEnded = true;
      else if (hasEnded) hasMore = true;
      else if (key === ERASE_LINE) typed = [];
      else if (ERASE.includes(key)) typed.pop();
      else if (typed.length <= SECRET_BYTES_MAX) typed.push(key);
    }
  }
  if (!hasEnded) return undefined;
  // An arrow key sends an escape sequence, which the user cannot see.
  if (!hasMore && !typed.includes('\x1b')) return typed.join('');
  throw new SkeinError('REQUEST_INVALID', 'the prompt accepts one line without cursor keys', {
    hint: `Try again, or pass the value in a file: \`skein secret set ${name} < FILE\`.`,
  });
}

/** Resolves to undefined if `pending` has not settled in time. */
function within<T>(ms: number, pending: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), ms);
    void pending.then(resolve, () => resolve(undefined)).finally(() => clearTimeout(timer));
  });
}
