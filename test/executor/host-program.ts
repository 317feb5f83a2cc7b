/**
 * A minimal node for tests that kill or pause one: `host-program.ts WORK_DIR FIXTURE PIDS [PIDS]`.
 * It runs the fixture's `stubborn` action, and an effectful copy if a second file is given. SIGUSR2
 * sets the fence deadline to one second from now. It reports to its parent over IPC.
 */
import { createExecutor } from '../../src/executor/node/executor.ts';
import { supervisorProgram } from '../support/built.ts';
import { fixtures, functions } from './drivers/fixtures.ts';
import { realClock } from './harness.ts';

const [workDir = '', name, ...pidFiles] = process.argv.slice(2);
const fixture = Object.values(fixtures)
  .flat()
  .find((each) => each.name === name)!;
const executor = createExecutor({
  workDir,
  nodeName: 'node-a',
  nodeId: 'peer-a',
  clock: realClock,
  observer: { notify: () => {} },
  supervisorProgram,
  // The grace period outlasts the test, so that waiting for it is a failure.
  graceMs: 600_000,
  registered: functions,
  maxLaunchers: fixture.maxLaunchers ?? Infinity,
});
await executor.warmUp();
await fixture.prepare?.(executor);
process.on('SIGUSR2', () => {
  executor.setFenceDeadline(performance.now() + 1_000);
  setImmediate(() => process.send!({}));
});
for (const [index, PIDS] of pidFiles.entries())
  executor.start(
    fixture.execution('stubborn', { env: { PIDS }, spec: { effectful: index === 1 } }),
    ({ error }) => process.send!({ code: error?.code }),
  );
process.send!({ supervisor: executor.supervisorPid });
process.on('disconnect', () => process.exit());
setInterval(() => {}, 1000);
