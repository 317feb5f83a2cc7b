/** Follows a user who repairs the script of a failed schedule, against one real node. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import test from 'node:test';
import { TestBed } from '../../../cli/harness.ts';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { until } from '../../../e2e/support/until.ts';

const NIGHTLY = `
on: { schedule: [{ cron: "0 3 29 2 *" }] }
source: job.sh
modules: { job: { run: sh job.sh } }
`;

test('a resume with edited files does not pass for a repair of the trigger [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const received: string[] = [];
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      received.push(body);
      return response.end();
    });
  }).listen(0, '127.0.0.1');
  t.after(() => void receiver.close());
  await once(receiver, 'listening');
  const write = (name: string, content: string): void =>
    writeFileSync(join(bed.home, name), content);
  const skein = async (command: string, expected = 0): Promise<string> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code, expected, `${command}: ${stdout}${stderr}`);
    return stdout + stderr;
  };
  const { port } = receiver.address() as AddressInfo;
  await skein(`notify add ops http://127.0.0.1:${port}/`);
  write('nightly.yaml', NIGHTLY);
  write('job.sh', 'exit 1');
  await skein('trigger add nightly.yaml');
  assert.match(
    await skein('trigger run nightly', 1),
    /Modules: .*\n +After an edit: skein trigger add nightly.yaml && skein trigger run nightly\n +Retry with the same files: skein runs rerun /,
  );
  assert.match(
    await skein('runs view latest'),
    /add FILE \(repeat its -p and other options\)\n +Then test it: skein trigger run nightly\n/,
  );
  assert.match(await skein('trigger view nightly'), /^Next: +[\d-]+ [\d:]+ \(.+\)$/m);
  const [, rerun] = /current ones.* --resume (\w+)/.exec(await skein('runs rerun latest', 1))!;

  write('job.sh', 'true');
  assert.match(
    await skein(`run nightly.yaml --resume ${rerun}`),
    /too: skein trigger add nightly.yaml \(repeat its -p and other options\)\n/,
  );
  assert.match(await skein('status'), /other files.*skein trigger add FILE/s);
  await until('the recovery', () => received.some((body) => body.includes('"recovery"')));
  assert.match(received[0]!, /nightly failed.*skein trigger add FILE/);
  assert.match(received.at(-1)!, /not with its trigger's files.*skein trigger add FILE/);

  write('nightly.yaml', NIGHTLY.replace('sh job.sh', 'exit 1'));
  await skein('trigger add nightly.yaml');
  assert.match(await skein('status'), /other files/, 'the pipeline file counts too');
  write('nightly.yaml', NIGHTLY);
  await skein('trigger add nightly.yaml');
  assert.doesNotMatch(await skein('status'), /Trigger/);
});

const DEPLOY = `
params:
  target: { type: string, default: production }
  keep: { type: string, default: none }
modules: { job: { run: exit 1 } }
`;

test('the advice after an edit repeats the options of the trigger and of its run [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  writeFileSync(join(bed.home, 'deploy.yaml'), DEPLOY);
  writeFileSync(join(bed.home, 'values.yaml'), 'keep: all');
  mkdirSync(join(bed.home, 'other'));
  const advice = async (words: string[], cwd = bed.home): Promise<string> => {
    const { stdout, stderr } = await bed.run(['trigger', ...words], { now: Date.now, cwd });
    return /After an edit: (.*)/.exec(stdout)?.[1] ?? stdout + stderr;
  };
  const options = ['--skip-unplaceable', '--params-file', 'values.yaml', '-p', 'target=my test'];
  const add = `skein trigger add deploy.yaml --skip-unplaceable --params-file values.yaml -p 'target=my test'`;
  assert.equal(await advice(['add', 'deploy.yaml', ...options]), add);
  assert.equal(
    await advice(['run', 'deploy', '-p', 'keep=one'], join(bed.home, 'other')),
    `(cd .. && ${add}) && skein trigger run deploy -p 'keep=one'`,
  );

  const incomplete = 'skein trigger add deploy.yaml (repeat its -p and other options)';
  assert.equal(await advice(['add', 'deploy.yaml', '-p', 'target=two\nlines']), incomplete);
  assert.equal(await advice(['run', 'deploy']), incomplete);
});
