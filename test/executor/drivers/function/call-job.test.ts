/** The error that a function reports after the OOM killer has hit one of its processes. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { CallJob, type JobHost } from '../../../../src/executor/drivers/function/call-job.ts';
import { CallUse } from '../../../../src/executor/drivers/function/call-meter.ts';
import type { JobTools } from '../../../../src/executor/drivers/job.ts';
import { MemoryUse } from '../../../../src/executor/process/memory-watch.ts';
import type { CallHead } from '../../../../src/executor/drivers/function/messages.ts';
import type { EndHead } from '../../../../src/executor/shared/messages.ts';
import { StopSignals } from '../../../../src/executor/process/stop-signals.ts';
import { SupervisorDirectory } from '../../../../src/executor/workdir/supervisor-directory.ts';
import { temporaryFolder } from '../../harness.ts';

/** Starts a job that is marked as OOM-killed, lets `end` finish it, and returns its result. */
function starved(
  t: TestContext,
  head: Partial<CallHead>,
  end: (job: CallJob) => void,
): Promise<EndHead> {
  const folder = temporaryFolder(t);
  const { promise, resolve } = Promise.withResolvers<EndHead>();
  const tools: Partial<JobTools> = {
    folder,
    root: new SupervisorDirectory(folder),
    signals: new StopSignals(),
    onEnd: (_id, text) => resolve(JSON.parse(text) as EndHead),
    onLive: () => {},
  };
  const call: CallHead = {
    driver: 'bundle',
    bundle: 'b',
    export: 'f',
    sourceName: 'f.ts',
    timeoutMs: 0,
    exclusive: false,
    effectful: false,
    inputs: [],
    outputs: [],
    ...head,
  };
  const host: JobHost = {
    reply: () => undefined,
    abort: () => {},
    killCall: () => {},
  };
  new CallJob(1, call, JSON.stringify(call), tools as JobTools, {
    call(job) {
      const memory = new MemoryUse(1, true);
      memory.oomKilled = true;
      job.startOn(host, new CallUse(memory));
      end(job);
    },
    forget: () => {},
    directoriesOf: () => undefined,
  }).start('{}');
  return promise;
}

const thrown = JSON.stringify({
  code: 'MODULE_THREW',
  message: 'Error: ffmpeg failed',
  exitCode: null,
  durationMs: 1,
});

test("a function's own error takes precedence over a child's OOM kill, unless memory retries are enabled", async (t) => {
  for (const [tellsMemory, code] of [
    [false, 'MODULE_THREW'],
    [true, 'MODULE_MEMORY'],
  ] as const) {
    const end = await starved(t, { tellsMemory }, (job) => job.returned(thrown, '{}'));
    assert.equal(end.code, code);
    assert.match(end.message, /^Error: ffmpeg failed \(the system ran out of memory/);
  }
});

test('a function that exits after an OOM kill reports a memory error and its exit code', async (t) => {
  const end = await starved(t, {}, (job) => job.died('MODULE_EXIT', 'exit code 3', 3));
  assert.deepEqual([end.code, end.exitCode], ['MODULE_MEMORY', 3]);
});
