/** Which results of `skein exec` wait for their second copies. */
import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { scenario } from '../support/scenario.ts';
import { Workspace } from '../support/workspace.ts';

const env = { PATH: process.env['PATH'] ?? '' };
/** At this rate, the copy of a result of 8 MB would outlast the test. */
const SLOW_COPIES = ['--blob-bandwidth', '64KiB'];
const RECORD_SYNCS = `const fs = require('node:fs');
const { fsync } = fs;
fs.fsync = (descriptor, done) => {
  fs.appendFileSync(process.env.TMPDIR + '/synced', fs.readlinkSync('/proc/self/fd/' + descriptor) + '\\n');
  fsync(descriptor, done);
};`;

scenario(
  '`skein exec` does not wait for the copies of the results of its own machine',
  { env, skip: process.platform === 'linux' ? undefined : 'needs /proc' },
  async (cluster, step) => {
    const desk = await cluster.launch('desk', { args: SLOW_COPIES });
    await cluster.launch('tower', { args: SLOW_COPIES });
    await cluster.ready();
    const user = new Workspace(cluster, { '../record-syncs.cjs': RECORD_SYNCS });
    user.env['SKEIN_DATA_DIR'] = desk.dataDir;

    const lastRunOf = async (command: string): Promise<{ run: RunJson; spec: RunSpec }> => {
      const { code, stderr } = await user.run(command);
      assert.equal(code, 0, stderr);
      const { runs } = await desk.get<{ runs: RunJson[] }>('/api/v1/runs?limit=1');
      const path = `/api/v1/runs/${runs[0]!.runId}`;
      const spec = await desk.get<RunSpec>(`${path}/spec`);
      return { run: await desk.get<RunJson>(path), spec };
    };

    await step('a result of another node still has two copies when it counts', async () => {
      const { run } = await lastRunOf("skein exec --node tower --shell -- 'echo far > far'");
      assert.equal(run.moduleList[0]!.holders.length, 2);
    });

    await step('a client behind --api waits, and so does --all-nodes', async () => {
      const api = `SKEIN_HTTP_TOKEN=${desk.token} skein exec --api ${String(desk.event('node-started')!['httpUrl'])}`;
      for (const start of [`${api} --node desk`, 'skein exec --all-nodes']) {
        const { spec } = await lastRunOf(`${start} --shell -- 'echo near > near'`);
        assert.ok(spec.readerNode !== undefined && spec.isReaderLocal === undefined, start);
      }
    });

    await step(
      'its own result counts with one copy, and is synced where it is delivered',
      async () => {
        const script = 'echo made; head -c 8000000 /dev/urandom > large';
        const { run, spec } = await lastRunOf(
          `NODE_OPTIONS='--require ../record-syncs.cjs' skein exec --node desk --shell -- '${script}' > ../printed`,
        );
        assert.deepEqual([spec.isReaderLocal, run.moduleList[0]!.holders.length], [true, 1]);
        const synced = user.read('../../tmp/synced').split('\n');
        for (const name of ['large', '.', '../printed'])
          assert.ok(synced.includes(realpathSync(join(user.cwd, name))), name);
      },
    );
  },
);
