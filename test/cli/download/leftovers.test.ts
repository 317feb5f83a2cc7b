import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { writeResults } from '../../../src/cli/download/download-record.ts';
import { DownloadLeftovers } from '../../../src/cli/download/leftovers.ts';
import type { CliIo } from '../../../src/cli/io.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';

const CONTENT = 'dump';
const cid = cidOf('raw', hash('sha256', CONTENT, 'buffer'));
const identity = { owner: 'backup', name: 'dump', key: 'out' };

test('repeating a night keeps the other nights, also those that 0.7.0 has downloaded', async (t) => {
  const home = fs.mkdtempSync(join(tmpdir(), 'skein-downloads-'));
  t.after(() => fs.rmSync(home, { recursive: true }));
  const folder = fs.mkdtempSync(join(home, 'out-'));
  const env = { HOME: home, XDG_CACHE_HOME: home, LOCALAPPDATA: home };
  const io = { env, stderr: { write: () => true } } as unknown as CliIo;
  const download = async (...names: string[]): Promise<string> => {
    for (const name of names) fs.writeFileSync(join(folder, name), CONTENT);
    const leftovers = new DownloadLeftovers(io, folder);
    const entries = names.map((path) => ({ path, cid }));
    leftovers.add(identity, entries);
    await leftovers.finish(undefined, t.signal);
    return fs.readdirSync(folder).join(' ');
  };
  const nights = ['2', '1'];
  for (const name of nights) fs.writeFileSync(join(folder, name), CONTENT);
  writeResults(env, folder, [{ ...identity, files: nights.map((name) => [name, cid]) }]);

  assert.equal(await download('2'), '1 2');
  await download('README', '3');
  await download('README', '4');
  assert.equal(await download('README', '3'), '1 2 3 4 README');
  assert.equal(await download('3'), '.skein-replaced 1 2 3 4');
});
