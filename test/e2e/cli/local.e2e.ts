/** `--local` starts a private node, which meets no other node and leaves nothing behind. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MARK, markedProcesses } from '../support/processes.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const PIPELINE = `params: { then: { default: "true" } }
modules:
  make: { env: { KEY: "\${{ secrets.TOKEN }}" }, run: "echo $KEY; echo made > result", outputs: { result: result } }
  next: { after: make, run: 'sh -c "\${{ params.then }}"' }
  tidy: { needs: next, requires: { tools: { node: "*" } }, if: always(), run: echo tidied }
`;

scenario('--local', { size: 1 }, async (cluster, step) => {
  const user = new Workspace(cluster, { 'pipeline.yaml': PIPELINE });
  user.env['PATH'] += `:${dirname(process.execPath)}`;
  user.env['TOKEN'] = 'a-long-secret';
  const leftovers = (): unknown[] => [
    ...markedProcesses(user.env[MARK]!),
    ...readdirSync(user.env['TMPDIR']!),
  ];
  const began = (name: string): Promise<boolean> =>
    until('the command begins', () => existsSync(join(cluster.root, name)));
  const hold = (name: string): string => `touch ${join(cluster.root, name)}; sleep 600`;

  await step('a failed run keeps its artifacts, and suggests no later command', async () => {
    const { code, stdout, stderr } = await user.run(`skein run . --local -p 'then=echo no; false'`);
    assert.equal(code, 1, stderr);
    assert.match(stdout, /Full log: run again with --logs/);
    assert.doesNotMatch(stdout + stderr, /skein (?:logs|runs?) |http:/);
    assert.equal(user.read(user.find('skein-*/result')[0]!), 'made\n');
    assert.deepEqual(leftovers(), []);
  });

  await step(
    'the node saves its compiled code once, and modules do not see the cache',
    async () => {
      const cache = join(cluster.root, 'own-cache');
      const savedInode = async (): Promise<number> => {
        const { code, stderr } = await user.run(
          `env -u NODE_COMPILE_CACHE XDG_CACHE_HOME=${cache} skein exec --local --shell 'test -z "$NODE_COMPILE_CACHE"'`,
        );
        assert.equal(code, 0, stderr);
        return statSync(globSync(`${cache}/**/local-node.js.code`)[0]!).ino;
      };
      assert.equal(await savedInode(), await savedInode());
      assert.equal(globSync(`${cache}/**/command-exec.js.code`).length, 1);
    },
  );

  await step('Ctrl-C cancels the run and waits for its cleanup', async () => {
    const { child, done } = user.start(
      `exec skein run . --local --logs --out o -p 'then=${hold('a')}'`,
    );
    await began('a');
    child.kill('SIGINT');
    const { code, stdout } = await done;
    assert.equal(code, 130);
    assert.match(stdout, /make +\| \*\*\*\n.*tidy +\| tidied/s);
    assert.equal(user.read('o/result'), 'made\n');
    assert.deepEqual(leftovers(), []);
  });

  await step('the temporary node is isolated, and exits when the CLI is killed', async () => {
    const member = cluster.node('n0');
    const script = `test $CUDA_VISIBLE_DEVICES = 0 && ${hold('b')}`;
    user.env['SKEIN_GPU'] = 'stand-in';
    user.env['SKEIN_BOOTSTRAP'] = `127.0.0.1:${await cluster.port('n0')}`;
    const { child, done } = user.start(`exec skein exec --local --gpu 1 --shell '${script}'`);
    await began('b');
    assert.ok(leftovers().length > 3);
    assert.ok(!existsSync(join(cluster.env['XDG_DATA_HOME']!, 'skein', 'named')));
    assert.equal((await user.run('skein node list -o name')).stdout, 'n0\n');
    assert.partialDeepStrictEqual(await member.get('/api/v1/runs'), { count: 0 });
    child.kill('SIGKILL');
    await done;
    await until('nothing is left', () => leftovers().length === 0);
  });

  await step('a command that this host cannot run fails instead of waiting', async () => {
    const { code, stderr } = await user.run('skein exec --local --label absent true');
    assert.equal(code, 125);
    assert.match(stderr, /This host cannot run command: .*absent/);
  });
});
