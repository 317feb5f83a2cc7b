/** Which node sends which runs, and which settings turn tracing on. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { TraceBacklog, type Role } from '../../../src/io/tracing/backlog.ts';
import { traceparentOf } from '../../../src/io/tracing/ids.ts';
import {
  TRACE_BACKLOG_MODULES_MAX,
  TRACE_BACKLOG_RUNS_MAX,
  TRACE_HANDOVER_MS,
} from '../../../src/io/tracing/limits.ts';
import { traceSettings } from '../../../src/io/tracing/settings.ts';

const START = 1_000_000;

/** A node whose log time and monotonic time agree. */
class Member {
  readonly #backlog = new TraceBacklog(START, 1);
  readonly #finished = new Map<number, RunRecord>();

  finish(runId: string, finishedAt: number, modules = 1): void {
    const run = { runId, finishedAt, modules: { length: modules } };
    this.#finished.set(this.#finished.size, run as unknown as RunRecord);
  }

  observe(role: Role, now: number): number {
    return this.#backlog.observe({ finished: this.#finished, now }, role, now);
  }

  sends(): string[] {
    const run = this.#backlog.take();
    return run === undefined ? [] : [run.runId, ...this.sends()];
  }
}

test("a leader exports each run's trace once, and skips runs from before a restart or from a merged cell", () => {
  const node = new Member();
  node.finish('before the restart', START - 2 * TRACE_HANDOVER_MS);
  node.finish('own', START + 1);
  for (const now of [START + 1, START + 2, START + 60_000]) node.observe('leader', now);
  node.finish('imported', START + 30_000);
  node.observe('leader', START + 61_000);
  assert.deepEqual(node.sends(), ['own']);
});

test('a new leader exports traces only for runs that finished shortly before the election', () => {
  const node = new Member();
  node.finish('sent by the old leader', START);
  node.observe('follower', START);
  node.finish('last', START + TRACE_HANDOVER_MS);
  node.observe('follower', START + TRACE_HANDOVER_MS);
  node.observe('leaderless', START + 600_000);
  assert.deepEqual(node.sends(), []);
  node.observe('leader', START + 601_000);
  assert.deepEqual(node.sends(), ['last']);
});

test('a former leader still exports its queued traces', () => {
  const node = new Member();
  node.finish('partitioned', START);
  node.observe('leader', START);
  node.observe('follower', START + 600_000);
  assert.deepEqual(node.sends(), ['partitioned']);
});

test('the trace export queue drops the oldest runs when it is full', () => {
  const node = new Member();
  for (let i = 0; i < TRACE_BACKLOG_RUNS_MAX + 2; i++) node.finish(`run ${i}`, START);
  assert.equal(node.observe('leader', START), 2);
  node.finish('large', START, TRACE_BACKLOG_MODULES_MAX + 1);
  assert.equal(node.observe('leader', START), TRACE_BACKLOG_RUNS_MAX);
  assert.deepEqual(node.sends(), ['large']);
});

test('the standard OpenTelemetry environment variables set the export URL or disable tracing', () => {
  const base = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector:4318/otlp/' };
  const cases: readonly (readonly [Record<string, string>, string | undefined, RegExp])[] = [
    [{}, undefined, /^$/],
    [base, 'http://collector:4318/otlp/v1/traces', /^$/],
    [{ ...base, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://own/in' }, 'https://own/in', /^$/],
    [{ ...base, OTEL_SDK_DISABLED: 'TRUE' }, undefined, /^$/],
    [{ ...base, OTEL_TRACES_EXPORTER: 'none' }, undefined, /^$/],
    [{ ...base, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' }, undefined, /over HTTP/],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'collector:4318' }, undefined, /must be an HTTP or HTTPS URL/],
    [
      { ...base, OTEL_RESOURCE_ATTRIBUTES: 'a=%' },
      'http://collector:4318/otlp/v1/traces',
      /ignoring/,
    ],
  ];
  for (const [env, url, warning] of cases) {
    let said = '';
    assert.equal(traceSettings(env, { notify: ({ message }) => (said += message) })?.url, url);
    assert.match(said, warning);
  }
  const env = { ...base, OTEL_RESOURCE_ATTRIBUTES: 'service.name=ci, team=a%2Cb' };
  assert.deepEqual(traceSettings(env, { notify() {} })?.resource, {
    'service.name': 'ci',
    team: 'a,b',
  });
});

test('reads the trace sampling ratio from the environment, and warns about invalid values', () => {
  for (const [sampler, argument, ratio, warning] of [
    ['', '0.1', 1, /^$/],
    ['parentbased_always_on', 'unused', 1, /^$/],
    ['always_off', '', 0, /^$/],
    ['ParentBased_Always_Off', '', 0, /^$/],
    ['traceidratio', '', 1, /^$/],
    ['traceidratio', '0', 0, /^$/],
    ['parentbased_traceidratio', '0.25', 0.25, /^$/],
    ['traceidratio', '25', 1, /_ARG: it must be a number/],
    ['traceidratio', 'half', 1, /_ARG: it must be a number/],
    ['jaeger_remote', '', 1, /SAMPLER: it must be always_on/],
  ] as const) {
    const env = {
      OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector:4318',
      OTEL_TRACES_SAMPLER: sampler,
      OTEL_TRACES_SAMPLER_ARG: argument,
    };
    let said = '';
    assert.equal(traceSettings(env, { notify: ({ message }) => (said += message) })?.ratio, ratio);
    assert.match(said, warning);
  }
});

test('the leader exports traces for exactly those runs whose modules were marked as sampled', () => {
  const ids = Array.from({ length: 400 }, (_, at) => `run-${at}`);
  const runs = ids.map(
    (runId) => ({ runId, finishedAt: START, modules: [] }) as unknown as RunRecord,
  );
  let sentAtLowerRatio: string[] = [];
  for (const [ratio, least, most] of [
    [0, 0, 0],
    [0.25, 70, 130],
    [0.5, 170, 230],
    [1, 400, 400],
  ] as const) {
    const backlog = new TraceBacklog(START, ratio);
    backlog.observe({ finished: new Map(runs.entries()), now: START }, 'leader', 0);
    const sent: string[] = ids.flatMap(() => backlog.take()?.runId ?? []);
    assert.deepEqual(
      sent,
      ids.filter((id) => traceparentOf(id, 1, ratio).endsWith('-01')),
    );
    assert.ok(sent.length >= least && sent.length <= most, `${sent.length} at ${ratio}`);
    assert.ok(sentAtLowerRatio.every((id) => sent.includes(id)));
    sentAtLowerRatio = sent;
  }
});
