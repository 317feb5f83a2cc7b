/** Tests that the process of a function survives the signals with which a batch system warns a job. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { bench, bundled } from '../../harness.ts';

const skip = process.platform === 'win32' && 'needs POSIX signals';

const SOURCE = `import { once } from 'node:events';
  import inspector from 'node:inspector';
  export async function warned() {
    const heard = [];
    for (const signal of ['SIGUSR1', 'SIGUSR2']) {
      // Signals are delivered in order, so the first has arrived once the second has.
      const later = once(process, 'SIGWINCH');
      process.kill(process.pid, signal);
      process.kill(process.pid, 'SIGWINCH');
      await later;
      const own = once(process, signal);
      process.kill(process.pid, signal);
      heard.push((await own)[0]);
    }
    return { heard: heard.join(), isDebugged: inspector.url() !== undefined };
  }`;

test(
  'a function survives SIGUSR1 and SIGUSR2, and can listen for them [full]',
  { skip },
  async (t) => {
    const { error, values } = await bench(t).run(bundled(SOURCE, 'warned'));
    assert.deepEqual(error ?? values, { heard: 'SIGUSR1,SIGUSR2', isDebugged: false });
  },
);
