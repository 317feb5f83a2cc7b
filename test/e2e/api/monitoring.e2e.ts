/** Checks deploy/monitoring against a real Prometheus that scrapes real nodes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { parse, stringify } from 'yaml';
import { findTool } from '../../../src/executor/capabilities/tools.ts';
import { runCli } from '../support/cli.ts';
import { freePort } from '../support/ports.ts';
import { scenario } from '../support/scenario.ts';
import { spawnTied } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const directory = join(import.meta.dirname, '../../../deploy/monitoring');
const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
const isMissing = (name: string): boolean =>
  findTool(name, process.env['PATH'] ?? '') === undefined;
const skip = ['prometheus', 'promtool'].some(isMissing) ? 'Prometheus is not installed' : undefined;

/** The names whose suffixes promtool objects to. They were released, so they stay. */
const releasedNames = [
  'cicd_worker_count',
  'nodejs_active_handles_total',
  'nodejs_active_requests_total',
  'nodejs_active_resources_total',
  'nodejs_eventloop_utilization_histogram',
  'nodejs_eventloop_utilization_summary',
];

interface Rules {
  readonly groups: { readonly rules: { alert: string; expr: string; for: string }[] }[];
}
interface Dashboard {
  readonly panels: { readonly title: string; readonly targets: { readonly expr: string }[] }[];
}
interface Sample {
  readonly metric: Record<string, string>;
  readonly value: [number, string];
}

test('every alert rule has a passing test', { skip }, () => {
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', 'alerts.test.yaml'], {
    cwd: directory,
    encoding: 'utf8',
  });
  assert.equal(status, 0, stdout + stderr);
  for (const { alert } of (parse(read('alerts.yaml')) as Rules).groups[0]!.rules)
    assert.ok(read('alerts.test.yaml').includes(`alertname: ${alert}\n`), alert);
});

scenario(
  'Prometheus',
  { size: 3, skip, env: { SKEIN_TLS_SELF_SIGNED: '1' } },
  async (cluster, step, t) => {
    const via = ['--data-dir', cluster.dataDir('n0')];
    const token = await runCli(cluster, [
      'token',
      'create',
      'prometheus',
      '--role',
      'metrics',
      ...via,
    ]);
    assert.equal(token.code, 0, token.stderr);
    writeFileSync(join(cluster.root, 'skein.token'), token.stdout);
    const certificates = cluster.alive.map(({ dataDir }) => readFileSync(join(dataDir, 'tls.crt')));
    writeFileSync(join(cluster.root, 'nodes.crt'), Buffer.concat(certificates));

    // Use the shipped files, but with these nodes and without the waiting times.
    const rules = parse(read('alerts.yaml')) as Rules;
    for (const rule of rules.groups[0]!.rules) rule.for = '1s';
    writeFileSync(join(cluster.root, 'alerts.yaml'), stringify(rules));
    const urls = await Promise.all(
      cluster.alive.map(async (node) => (await node.status()).httpUrl),
    );
    const config = read('prometheus.yaml')
      .replaceAll('15s', '1s')
      .replace(/targets: .*/, `targets: ${JSON.stringify(urls.map((url) => new URL(url).host))}`);
    writeFileSync(join(cluster.root, 'prometheus.yaml'), config);
    const address = `127.0.0.1:${await freePort()}`;
    const prometheus = spawnTied(
      findTool('prometheus', process.env['PATH']!)!,
      [
        `--config.file=${join(cluster.root, 'prometheus.yaml')}`,
        `--storage.tsdb.path=${join(cluster.root, 'prometheus')}`,
        `--web.listen-address=${address}`,
        '--log.level=error',
      ],
      {},
    );
    t.after(() => prometheus.kill('SIGKILL'));
    const query = async (expression: string): Promise<Sample[]> => {
      const answer = await fetch(
        `http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`,
      );
      const body = (await answer.json()) as { data: { result: Sample[] }; error?: string };
      assert.equal(body.error, undefined);
      return body.data.result.filter(({ value }) => value[1] !== 'NaN');
    };
    const holds = (expression: string): Promise<Sample[]> =>
      until(expression, async () => {
        const samples = await query(expression);
        return samples.length > 0 && samples;
      });
    const firing = 'ALERTS{alertstate="firing", alertname!="SkeinDiskLow"}';

    await step('counters start at zero, so the first failed run is an increase', async () => {
      await holds('count(skein_runs_total{result="failure"} == 0) == 3');
      await holds(`absent(${firing})`);
      const { ledger } = cluster;
      const node = cluster.node('n0');
      await cluster.final(await cluster.submit(node, { ledger, modules: { a: { run: 'true' } } }));
      await holds('count(cicd_pipeline_run_errors_total{cicd_pipeline_name="e2e"} == 0) == 3');
      await cluster.submit(node, { ledger, modules: { a: { run: 'false' } } }, 'failed');
      await holds('sum(increase(cicd_pipeline_run_errors_total[1h])) > 0');
      await holds('ALERTS{alertstate="firing", alertname="SkeinRunsFailing"}');
      await holds('sum(skein_runs_total) == 2');
    });

    await step('every query of the dashboard returns data', async () => {
      for (const { targets } of (JSON.parse(read('dashboard.json')) as Dashboard).panels)
        for (const { expr } of targets)
          await holds(expr.replaceAll('$job', 'skein').replaceAll('$__rate_interval', '10m'));
    });

    await step('killing the leader fires an alert that names it', async () => {
      const leader = await cluster.leader();
      await cluster.kill(leader);
      await holds(
        `ALERTS{alertstate="firing", alertname="SkeinNodeOffline", node="${leader.name}"}`,
      );
      for (const name of ['SkeinTargetDown', 'SkeinNoFaultTolerance', 'SkeinUnhealthy'])
        await holds(`ALERTS{alertstate="firing", alertname="${name}"}`);
    });

    await step('a trigger whose directory is missing fires an alert', async () => {
      const file = join(cluster.root, 'inbox.yaml');
      const on = { expect: '26h', files: { path: join(cluster.root, 'absent') } };
      const params = { order: { type: 'file' } };
      writeFileSync(
        file,
        stringify({ name: 'inbox', params, on, modules: { a: { run: 'true' } } }),
      );
      const added = await runCli(cluster, [
        'trigger',
        'add',
        file,
        '--data-dir',
        cluster.dataDir(cluster.alive[0]!.name),
      ]);
      assert.equal(added.code, 0, added.stderr);
      await holds('ALERTS{alertstate="firing", alertname="SkeinTriggerProblem", trigger="inbox"}');
    });

    await step('every series that a rule selects exists', async () => {
      for (const { expr } of rules.groups[0]!.rules)
        for (const [selector] of expr.matchAll(/\b(?:skein_\w+|up)(?:\{[^}]*\})?/g))
          if (selector !== 'skein_state_differs') await holds(selector);
      // This one has samples only after a divergence, which state-differs.e2e.ts plants.
      const metrics = String((await cluster.alive[0]!.ask('GET', '/metrics')).body);
      assert.match(metrics, /^# TYPE skein_state_differs gauge$/m);
    });

    await step('promtool accepts the metrics', async () => {
      const input = String((await cluster.alive[0]!.ask('GET', '/metrics')).body);
      const { stderr } = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
      const names = stderr
        .trim()
        .split('\n')
        .map((line) => line.split(' ')[0]);
      assert.deepEqual(names, releasedNames, stderr);
    });
  },
);
