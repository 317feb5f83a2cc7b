/** Goal: text that was pasted from a chat or saved on Windows works, or the message names the cause. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test from 'node:test';
import { readSecretValue } from '../../src/cli/commands/automation/read-secret.ts';
import { decodeInvitation, encodeInvitation } from '../../src/cli/commands/setup/invitation.ts';
import type { CliIo } from '../../src/cli/io.ts';
import { loadClusterKey } from '../../src/io/key/cluster-key.ts';
import { readHttpToken } from '../../src/io/key/http-token.ts';
import { parseConfig } from '../../src/options/config-file.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { folderWith } from '../pipeline/helpers.ts';

const key = Buffer.alloc(32, 7).toString('base64url');

test('reads a key file and a token file in UTF-16', async (t) => {
  const keyFile = join(await folderWith(t, {}), 'secret');
  writeFileSync(keyFile, `\ufeff${key}\r\n`, { encoding: 'utf16le', mode: 0o600 });
  assert.equal(loadClusterKey({ keyFile }).text, key);
  assert.equal(readHttpToken(keyFile), key);
});

test('reads a join line in quotes or at the end of a sentence, and names any other character', () => {
  const invitation = { key, clusterName: 'birds', profile: 'wifi', addresses: ['127.0.0.1:9'] };
  const line = `skein join ${encodeInvitation(invitation)}`;
  for (const text of [`\`${line}\``, `“${line}”`, `${line}.\n`, `Run \`${line}\`.`])
    assert.deepEqual(decodeInvitation(text), invitation);
  assert.throws(() => decodeInvitation(`${line}…`), /cannot contain "…"/);
});

test('names a no-break space or a code fence in the configuration file', () => {
  for (const [text, message] of [
    ['slots:\u00a04', /c:1: .*no-break space/],
    ['name: a\nslots:\u00a04\n', /c:2: .*no-break space/],
    ['name: a\n\u00a0slots: 4\n', /c:2: .*no-break space/],
    ['```yaml\nslots: 4\n```\n', /c:1: .*code fence/],
  ] as const)
    assert.throws(() => parseConfig(text, 'c', {}), message);
});

test('warns about white space around a one-line secret, and keeps it', async () => {
  for (const [text, isWarned] of [
    ['hunter2 \n', true],
    ['hunter2\r', true],
    ['hunter2\n\n\n', true],
    ['hunter2\n', false],
    ['one\ntwo\n\n', false],
  ] as const) {
    let warning = '';
    const stderr = { write: (more: string) => (warning += more) };
    const io = { stdin: Readable.from([text]), stderr } as unknown as CliIo;
    assert.equal(await readSecretValue(io, 'A'), text.replace(/\n$/, ''));
    assert.match(warning, isWarned ? /the value of A ends with a space or a line break/ : /^$/);
  }
});

test('warns about a PEP 723 block with trailing spaces [full]', async (t) => {
  const root = await folderWith(t, {
    'p.yaml': 'modules: { a: { uses: "./a.py#f" } }',
    'a.py': '\n# /// script \n# dependencies = ["rich"]\n# ///\ndef f(ctx): pass\n',
  });
  const warnings: string[] = [];
  await compileRun(
    await loadPipeline(join(root, 'p.yaml')),
    {},
    { onDoubt: (text) => warnings.push(text) },
  );
  assert.match(warnings.join(), /a\.py:2: this PEP 723 block is ignored/);
});
