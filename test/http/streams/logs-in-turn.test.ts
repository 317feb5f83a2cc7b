/** The loop that reads the logs of a run, and the short logs that it takes from the run's view. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { nodeId, type RunId } from '../../../src/core/lib/ids.ts';
import { LogIndexWriter } from '../../../src/executor/process/log-index-writer.ts';
import { presentLogEvent } from '../../../src/http/streams/log-event-json.ts';
import {
  logsInTurn,
  type ListedLog,
  type LogSource,
} from '../../../src/http/streams/logs-in-turn.ts';
import {
  shortLogEvents,
  type LogSelection,
  type ShortLog,
} from '../../../src/http/streams/short-log.ts';
import type { LogEvent } from '../../../src/runtime/api.ts';
import { LogFollower } from '../../../src/runtime/logs/follower.ts';
import { FakeContext } from '../../runtime/fake-context.ts';

const SHORT: ShortLog = {
  phase: 'succeeded',
  fence: 7,
  attempt: 1,
  node: 'a',
  nodeId: 'a-id',
  code: undefined,
  tail: 'short\n',
  tailIndex: '',
};

/** Returns the events that a node would stream. */
function streamed(log: ShortLog, selection: LogSelection): LogEvent[] {
  const fake = new FakeContext();
  const stored = {
    state: 'ended',
    code: log.code ?? '',
    log: null,
    logIndex: log.tailIndex,
  } as const;
  const executions = [{ ...log, ...stored, nodeId: nodeId(log.nodeId) }];
  const logs = { runId: 'run' as RunId, module: 'm', phase: log.phase, final: true, executions };
  const follower = new LogFollower({
    context: fake.context,
    asks: undefined as never,
    look: (done) => done(undefined, logs),
    readBlob: undefined as never,
    follow: false,
    attempt: selection.attempt ?? 0,
    after: undefined,
    tail: selection.tail,
    timestamps: selection.timestamps === true,
    steps: selection.steps === true,
  });
  const events: LogEvent[] = [];
  const take = (_error: Error | undefined, event?: LogEvent): void => {
    if (event === undefined) return;
    events.push(event);
    follower.next(take);
  };
  follower.next(take);
  fake.pass(1000);
  return events;
}

test('a short log has the same events as its stream, with any selection', () => {
  const optional = <T>(values: fc.Arbitrary<T>) => fc.option(values, { nil: undefined });
  const entries = fc.array(fc.constantFrom('step', 'line\n', '\n', 'ü', 'a\nb\n'));
  const selections = fc.record({
    attempt: optional(fc.constantFrom(1, 1, 2)),
    tail: optional(fc.nat(6)),
    timestamps: fc.boolean(),
    steps: fc.boolean(),
  });
  const codes = optional(fc.constant('MODULE_EXIT'));
  fc.assert(
    fc.property(entries, selections, codes, fc.boolean(), (texts, selection, code, isIndexed) => {
      const writer = new LogIndexWriter();
      let tail = '';
      for (const [at, text] of ['x', ...texts].entries()) {
        if (text === 'step') writer.step(Buffer.byteLength(tail), 1000 * at, { name: `s${at}` });
        else writer.output(Buffer.byteLength(tail), 1000 * at);
        if (text !== 'step') tail += text;
      }
      const log = { ...SHORT, code, tail, tailIndex: isIndexed ? writer.takeUnwritten() : '' };
      assert.deepEqual(
        shortLogEvents(log, selection).map(presentLogEvent),
        streamed(log, selection).map(presentLogEvent),
      );
    }),
  );
});

/** Every log has an `execution` and an `end`. That of `web` has a service, and `gone` fails. */
function reading(names: readonly string[]) {
  const open = new Set<string>();
  const logs = names.map((module): ListedLog => ({
    module,
    startedAt: 0,
    short: module === 'short' ? SHORT : undefined,
  }));
  const items = logsInTurn<{ type: string; services?: string[] }>(logs, {
    withServices: true,
    present: ({ type }) => ({ type }),
    async *open({ module, service }: LogSource) {
      if (module === 'gone') throw new Error('unavailable');
      open.add(module);
      try {
        yield { type: 'execution', ...(module === 'web' && !service && { services: ['db'] }) };
        yield { type: 'end' };
      } finally {
        open.delete(module);
      }
    },
  });
  return { items, open };
}

test('logs stay in order, services follow their module, and an error ends only its own log', async () => {
  const items = [];
  for await (const item of reading(['web', 'gone', 'short', 'last']).items) items.push(item);
  assert.deepEqual(
    items.map((item) =>
      [item.module, item.service ?? [], 'event' in item ? item.event.type : 'error']
        .flat()
        .join(' '),
    ),
    [
      ...['execution', 'end', 'db execution', 'db end'].map((type) => `web ${type}`),
      'gone error',
      ...['execution', 'output', 'end'].map((type) => `short ${type}`),
      ...['execution', 'end'].map((type) => `last ${type}`),
    ],
  );
});

test('only a few logs are requested ahead, and all are closed when the reader stops', async () => {
  const { items, open } = reading(Array.from({ length: 20 }, (_, at) => `m${at}`));
  await items.next();
  assert.equal(open.size, 8);
  await items.return();
  await nextTurn();
  assert.equal(open.size, 0);
});
