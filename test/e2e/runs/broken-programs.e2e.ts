/** Nodes whose programs are installed but fail. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

scenario('a node reports installed tools that fail to run', { size: 1 }, async (cluster, step) => {
  const leader = await cluster.leader();
  const bin = `${cluster.dataDir('broken')}-bin`;
  const program = (name: string, script: string): void =>
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  mkdirSync(bin);
  program('nvidia-smi', 'echo "NVML: Driver/library version mismatch"; exit 18');
  program('kubectl', 'echo "cannot load a library" >&2; exit 1');
  program('bwrap', 'echo "bwrap: setting up uid map: Permission denied" >&2; exit 1');
  const broken = await cluster.launch('broken', { env: { PATH: `${bin}:${process.env['PATH']}` } });
  const labels = ['nowhere'];
  const modules = {
    train: { run: 'true', requires: { labels, gpu: 1 } },
    deploy: { run: 'true', requires: { labels, tools: ['kubectl'] } },
    boxed: { run: 'true', requires: { labels }, sandbox: true },
  };
  const runId = await cluster.submit(leader, { ledger: cluster.ledger, modules }, 'cancelled');
  const explained = async (module: string): Promise<string> =>
    JSON.stringify(await leader.get(`/api/v1/runs/${runId}/modules/${module}/explain`));

  await step(
    "each probe error appears in the log and in the affected module's explanation",
    async () => {
      const errors = {
        train: /nvidia-smi failed: NVML.*reboot/,
        deploy: /kubectl failed: cannot load/,
        ...(process.platform === 'linux' && { boxed: /uid map.*Ubuntu 24\.04/ }),
      };
      for (const [module, error] of Object.entries(errors)) {
        await until(`${module} is explained`, async () => error.test(await explained(module)));
        assert.equal(broken.lines.filter(({ msg = '' }) => error.test(msg)).length, 1);
      }
      assert.doesNotMatch(await explained('deploy'), /nvidia-smi|"probes"/);
    },
  );

  await step('the error disappears once the tool works', async () => {
    program('kubectl', 'echo v1.30.0');
    await until(
      'the error is gone',
      async () => !(await explained('deploy')).includes('cannot load'),
    );
    await leader.ask('POST', `/api/v1/runs/${runId}:cancel`, {});
    await cluster.final(runId);
  });
});
