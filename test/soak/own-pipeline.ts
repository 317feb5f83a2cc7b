/** Skein's own `skein.yaml` spreads `npm test` over real nodes. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { RunJson } from '../../src/http/views/runs.ts';
import { runCli } from '../e2e/support/cli.ts';
import { Cluster } from '../e2e/support/cluster.ts';
import { until } from '../e2e/support/until.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import type { SoakCase } from './soak-case.ts';

/** The static checks, and three shards. */
const MODULES = 4;

async function runOwnPipeline(t: TestContext): Promise<void> {
  const inherited = Object.entries(process.env).filter(([name]) =>
    /^(?:PATH$|NODE_EXTRA_CA_CERTS$|SSL_)|_config_registry$|_proxy$/i.test(name),
  );
  const cluster = new Cluster({ profile: 'default', slots: 2 });
  t.after(() => cluster.end());
  const HOME = join(cluster.root, 'home');
  mkdirSync(HOME);
  // Each module takes two cores, and its tests would time out if modules shared them.
  const workers = Math.max(1, Math.min(3, Math.floor(availableParallelism() / 2)));
  const env = { ...(Object.fromEntries(inherited) as Record<string, string>), HOME };
  const contact = await cluster.launch('n0', { args: ['--slots', '0'] });
  for (let at = 1; at <= workers; at++) await cluster.launch(`n${at}`, { env });
  await cluster.ready();
  const skein = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runCli(cluster, [
      ...args,
      '--data-dir',
      contact.dataDir,
    ]);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };

  const runId = (await skein('run', join(import.meta.dirname, '../../skein.yaml'), '-d')).trim();
  const ended = async (): Promise<RunJson['moduleList']> =>
    (await contact.get<RunJson>(`/api/v1/runs/${runId}`)).moduleList.filter(
      ({ name, phase }) => name !== 'test' && ['succeeded', 'failed'].includes(phase),
    );
  for (let count = 1; count <= MODULES; count++)
    await t.test(`${count} of ${MODULES} modules end`, async () => {
      await until('a module ends', async () => (await ended()).length >= count, TEST_MS_MAX);
    });
  for (const { name, phase } of await ended()) {
    const log = await skein('logs', runId, name);
    assert.equal(phase, 'succeeded', log.slice(-10_000));
    assert.match(log, name === 'check' ? /All passed: / : /\b[1-9]\d{2,} passed, 0 failed/);
    assert.doesNotMatch(log, /^skein: the cache of .* not restored/m);
  }
}

export const ownPipelineCase: SoakCase = {
  name: 'own-pipeline',
  what: "Skein's own skein.yaml runs the static checks and the quick tests",
  timeoutMs: MODULES * TEST_MS_MAX,
  body: runOwnPipeline,
};
