/** Traces of real nodes, decoded with the official OTLP definitions and joined by Python's SDK. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { traceIdOf } from '../../../src/io/tracing/ids.ts';
import { CLOCKS_AGREE_MS } from '../../../src/runtime/leader/sessions/clock-poll.ts';
import { runCli } from '../support/cli.ts';
import { programsWithoutTools } from '../support/programs.ts';
import { scenario } from '../support/scenario.ts';
import { spawnTied } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const python = process.env['TEST_PYTHON_OTEL'] ?? '';
const skip =
  python === '' ? 'TEST_PYTHON_OTEL does not name a Python with the OpenTelemetry SDK' : undefined;

interface Span {
  readonly path: string;
  readonly authorization: string;
  readonly resource: Record<string, string>;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string;
  readonly name: string;
  readonly kind: string;
  readonly status: string;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly attributes: Record<string, unknown>;
}

const manual = readFileSync(join(import.meta.dirname, '../../../docs/reference/traces.md'), 'utf8');
const files = {
  'train.py': /```python\n([^]*?)```/.exec(manual)![1]!,
  'warm.py': `import os
def main(context):
    return {"parent": os.environ["TRACEPARENT"], "pid": os.getpid()}
`,
  'warm.ts': 'export const main = () => ({ parent: process.env.TRACEPARENT, pid: process.pid });',
  'traced.yaml': `name: traced
params:
  password: { type: string, default: hunter2 }
modules:
  command: { run: 'echo "parent=$TRACEPARENT" >> "$SKEIN_OUTPUT"' }
  steps:
    steps:
      - { id: only, run: 'echo "$TRACEPARENT"' }
  items: { foreach: [hunter2, b], run: 'echo "parent=$TRACEPARENT" >> "$SKEIN_OUTPUT"' }
  script: { foreach: [1, 2], max-parallel: 1, requires: { labels: [warm] }, uses: ./warm.ts#main }
  python: { foreach: [1, 2], max-parallel: 1, requires: { labels: [warm] }, uses: ./warm.py#main }
  train: { uses: ./train.py#train }
  cached: { cache: true, run: 'true' }
  own: { env: { TRACEPARENT: mine }, run: 'test "$TRACEPARENT" = mine' }
  skipped: { if: 'false', run: 'true' }
  retried:
    retry: { attempts: 2, backoff: 10ms }
    env: { PASSWORD: '\${{ params.password }}' }
    run: 'echo "$PASSWORD"; test "$SKEIN_ATTEMPT" = 2'
`,
  'worker.yaml': 'name: worker\nmodules:\n  job: { worker: shout }\n',
  'fails.yaml': "name: fails\nmodules:\n  slow: { timeout: 200ms, run: 'sleep 60' }\n",
};

scenario('traces', { skip }, async (cluster, step, t) => {
  const down = join(cluster.root, 'collector-is-down');
  const script = join(import.meta.dirname, 'tracing/collector.py');
  const collector = spawnTied(python, ['-B', script, down], {});
  t.after(() => collector.kill());
  let errors = '';
  collector.stderr!.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  const lines: string[] = [];
  createInterface({ input: collector.stdout! }).on('line', (line) => lines.push(line));
  const port = await until('the collector', () => lines[0]);
  // A new leader may repeat spans, which must then be identical.
  const spansOf = ({ runId }: RunJson): Span[] =>
    [...new Set(lines.slice(1))]
      .map((line) => JSON.parse(line) as Span)
      .filter(({ traceId }) => traceId === traceIdOf(runId));
  const rootsOf = (run: RunJson): Span[] => spansOf(run).filter(({ parentId }) => parentId === '');
  const traceOf = (run: RunJson): Promise<Span[]> =>
    until(`the trace of ${run.name}`, () => {
      assert.equal(errors, '');
      const spans = spansOf(run);
      const names = new Set(spans.map(({ attributes }) => attributes['cicd.pipeline.task.name']));
      return run.moduleList.every(({ name }) => names.has(name)) && spans;
    });

  for (const [name, text] of Object.entries(files)) writeFileSync(join(cluster.root, name), text);
  mkdirSync(join(cluster.root, 'bin'));
  symlinkSync(python, join(cluster.root, 'bin/python3'));
  const env = {
    PATH: `${join(cluster.root, 'bin')}:${programsWithoutTools()}`,
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${port}`,
    OTEL_EXPORTER_OTLP_HEADERS: 'authorization=Bearer%20collector-token',
    OTEL_SERVICE_NAME: 'builds',
  };
  const n0 = await cluster.launch('n0', { env, args: ['--label', 'warm'] });
  await until('the first node', () => n0.event('leader-elected'));
  for (const name of ['n1', 'n2']) await cluster.launch(name, { env });
  await cluster.ready();
  const run = async (file: string): Promise<RunJson> => {
    const via = ['--data-dir', cluster.alive[0]!.dataDir];
    const { stdout, stderr } = await runCli(cluster, [
      'run',
      join(cluster.root, file),
      '-o',
      'json',
      ...via,
    ]);
    assert.notEqual(stdout, '', stderr);
    return cluster.final((JSON.parse(stdout) as RunJson).runId);
  };

  const first = await run('traced.yaml');
  await step(
    'a run produces one trace, and every kind of module receives its span context',
    async () => {
      assert.equal(
        first.phase,
        'succeeded',
        JSON.stringify(first.moduleList.map((one) => one.error)),
      );
      const spans = await traceOf(first);
      const [root, ...otherRoots] = rootsOf(first);
      assert.deepEqual(otherRoots, []);
      assert.deepEqual(
        [root!.name, root!.kind, root!.path, root!.authorization, root!.resource],
        [
          'RUN traced',
          'SPAN_KIND_SERVER',
          '/v1/traces',
          'Bearer collector-token',
          { 'service.name': 'builds' },
        ],
      );
      assert.equal(Math.round(root!.endedAt), Date.parse(first.finishedAt!));
      const ids = new Set(spans.map(({ spanId }) => spanId));
      assert.equal(ids.size, spans.length);
      for (const span of spans.filter((one) => one.parentId !== '')) {
        assert.ok(ids.has(span.parentId), `${span.name} has no parent`);
        assert.ok(span.startedAt >= root!.startedAt, `${span.name} starts before its run`);
        // Python's SDK reads the machine's clock. Skein's spans use log time, which may lag behind.
        const lagMaxMs = span.name === 'fit' ? CLOCKS_AGREE_MS : 0;
        const lateMs = span.endedAt - root!.endedAt;
        assert.ok(lateMs <= lagMaxMs, `${span.name} ends ${lateMs} ms after its run`);
      }

      const named = (name: string): Span[] =>
        spans.filter(({ attributes }) => attributes['cicd.pipeline.task.name'] === name);
      const moduleOf = (name: string): RunJson['moduleList'][number] =>
        first.moduleList.find((module) => module.name === name)!;
      for (const name of [
        'command',
        'steps',
        'items[1]',
        'script[0]',
        'script[1]',
        'python[0]',
        'python[1]',
      ]) {
        const { values, tail } = moduleOf(name);
        const given = name === 'steps' ? tail.trim() : values['parent'];
        assert.equal(given, `00-${root!.traceId}-${named(name)[0]!.spanId}-01`, name);
      }
      assert.equal(moduleOf('python[0]').values['pid'], moduleOf('python[1]').values['pid']);
      assert.equal(named('items[1]')[0]!.parentId, named('items')[0]!.spanId);
      assert.equal(spans.find(({ name }) => name === 'fit')?.parentId, named('train')[0]!.spanId);
      assert.deepEqual(
        [...named('retried'), ...named('skipped')].map(({ status, attributes }) => [
          attributes['cicd.pipeline.task.run.result'],
          status,
        ]),
        [
          ['failure', 'STATUS_CODE_ERROR'],
          ['success', 'STATUS_CODE_UNSET'],
          ['skip', 'STATUS_CODE_UNSET'],
        ],
      );
      assert.doesNotMatch(lines.join(), /hunter2/);
    },
  );

  await step('a second run gets a new trace and still hits the cache', async () => {
    const second = await run('traced.yaml');
    const spans = await traceOf(second);
    assert.notEqual(spans[0]!.traceId, traceIdOf(first.runId));
    assert.deepEqual(
      spans
        .filter(({ name }) => name === 'cached')
        .map((one) => one.attributes['skein.module.cached']),
      [true],
    );
  });

  await step('an HTTP worker gets the trace context of its claim', async () => {
    const node = cluster.node('n1');
    await node.ask('POST', '/api/v1/workers', { workerId: 'w' });
    const finished = run('worker.yaml');
    const { claimId, traceparent } = await until('a claim', async () => {
      const { status, body } = await node.ask('POST', '/api/v1/claims', {
        workerId: 'w',
        waitMs: 1000,
      });
      return status === 200 && (body as { claimId: string; traceparent: string });
    });
    await node.ask('POST', `/api/v1/claims/${claimId}:complete`, {});
    const { traceId, spanId } = (await traceOf(await finished)).find(({ name }) => name === 'job')!;
    assert.equal(traceparent, `00-${traceId}-${spanId}-01`);
  });

  await step(
    "a new leader exports the previous leader's unsent traces with the same IDs",
    async () => {
      writeFileSync(down, '');
      const failed = await run('fails.yaml');
      await cluster.kill(await cluster.leader());
      await cluster.leader();
      rmSync(down);
      const spans = await traceOf(failed);
      assert.deepEqual(
        spans.map(
          ({ attributes }) =>
            attributes['cicd.pipeline.task.run.result'] ?? attributes['cicd.pipeline.result'],
        ),
        ['failure', 'timeout'],
      );
      for (const each of [first, failed]) assert.equal(rootsOf(each).length, 1);
    },
  );

  await step(
    'runs continue during a collector outage, and traces are exported afterwards',
    async () => {
      writeFileSync(down, '');
      const waiting = await run('fails.yaml');
      const leader = await until('the warning', async () => {
        const current = await cluster.leader();
        return current.event('traces-failing') !== undefined && current;
      });
      rmSync(down);
      await traceOf(waiting);
      assert.doesNotMatch(JSON.stringify(leader.lines), /collector-token/);
    },
  );
});
