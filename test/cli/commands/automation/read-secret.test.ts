import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import test from 'node:test';
import { readSecretValue } from '../../../../src/cli/commands/automation/read-secret.ts';
import type { CliIo } from '../../../../src/cli/io.ts';

function piped(...chunks: (string | Buffer)[]): Promise<string | undefined> {
  return readSecretValue({ stdin: Readable.from(chunks) } as unknown as CliIo, 'A');
}

async function typed(...chunks: string[]): Promise<string | undefined> {
  const modes: boolean[] = [];
  let shown = '';
  const setRawMode = (isRaw: boolean): number => modes.push(isRaw);
  const stdin = Object.assign(Readable.from(chunks), { isTTY: true, setRawMode });
  const stderr = { write: (text: string) => (shown += text) };
  try {
    return await readSecretValue({ stdin, stderr } as unknown as CliIo, 'A');
  } finally {
    assert.deepEqual([modes, shown], [[true, false], 'Value of A (not shown): \n']);
  }
}

test('strips one trailing newline from a piped secret, and rejects binary or oversized input', async () => {
  assert.equal(await piped(' a\n', 'b\n\n'), ' a\nb\n');
  assert.equal(await piped('a\r\n'), 'a');
  await assert.rejects(piped(Buffer.from([0xff])), /UTF-8/);
  await assert.rejects(piped('x'.repeat(40_000)), /larger than 32768 bytes/);
});

test('the secret prompt hides input, supports editing and accepts only one line', async () => {
  assert.equal(await typed('wrong\x15pä', 'ssx\x7f', '\r'), 'päss');
  assert.equal(await typed('abc\x03'), undefined);
  await assert.rejects(typed('first\r', 'second\r'), /one line/);
  await assert.rejects(typed('a\x1b[Db\r'), /cursor keys/);
});
