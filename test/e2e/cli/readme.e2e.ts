/** Runs the demo and the pipeline of the README. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { gunzipSync } from 'node:zlib';
import { pages } from '../../docs/support/pages.ts';
import { NODE_WITH_TOOLS, scenario } from '../support/scenario.ts';
import { spawnTied } from '../support/test-node.ts';
import { Workspace } from '../support/workspace.ts';

/** Follows a login link as the web UI does, and returns the status of its next request. */
async function statusAfterLogin(link: string): Promise<number> {
  const { origin, hash } = new URL(link);
  const { headers } = await fetch(`${origin}/api/v1/session`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ login: hash.replace('#login=', '') }),
  });
  const [cookie = ''] = (headers.get('set-cookie') ?? '').split(';');
  return (await fetch(`${origin}/api/v1/status`, { headers: { cookie } })).status;
}

scenario(
  'the demo survives the loss of its leader, and its link opens the web UI',
  {},
  async (cluster) => {
    const demo = spawnTied('npm', ['run', '--no-update-notifier', 'demo'], {
      ...cluster.environmentOf('demo'),
      PATH: process.env['PATH'],
      TMPDIR: cluster.root,
      // The demo must ignore the settings of the user's own nodes.
      SKEIN_BOOTSTRAP: '/not/an/address',
    });
    const closed = once(demo, 'close');
    let output = '';
    let status: number | undefined;
    demo.stderr!.setEncoding('utf8').on('data', (text: string) => (output += text));
    for await (const line of createInterface({ input: demo.stdout! })) {
      output += `${line}\n`;
      const link = /web UI: (\S+)/.exec(line)?.[1];
      if (link !== undefined) status = await statusAfterLogin(link);
    }
    await closed;
    assert.equal(demo.exitCode, 0, output);
    assert.match(output, /kill -9[^]*No result was lost or recorded twice/);
    assert.equal(status, 200);
  },
);

scenario(
  'the commands in the README work as documented',
  NODE_WITH_TOOLS,
  async (cluster, step) => {
    const { blocks, prose } = pages.find(({ file }) => file === 'README.md')!;
    const pipeline = blocks.find(({ language }) => language === 'yaml')!.text;
    const [, file = '', command = ''] = /Save it as `(.+?)` and run `(.+?)`/.exec(prose)!;
    const workspace = new Workspace(cluster, { [file]: pipeline });

    await step('a command runs on a temporary node', async () => {
      const { code, stdout, stderr } = await workspace.run('skein exec --local -- uname -a');
      assert.equal(code, 0, stderr);
      assert.equal(stdout, (await workspace.run('uname -a')).stdout);
    });

    await step('the pipeline returns every number in order', async () => {
      const { code, stdout, stderr } = await workspace.run(command);
      assert.equal(code, 0, stdout + stderr);
      const packed = readFileSync(join(workspace.cwd, 'results/all.gz'));
      const lines = gunzipSync(packed).toString().trimEnd().split('\n');
      assert.equal(lines.length, Number(/seq (\d+)/.exec(pipeline)![1]));
      assert.equal(
        lines.find((line, at) => line !== String(at + 1)),
        undefined,
      );
    });
  },
);
