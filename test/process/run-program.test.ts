/** Tests how helper programs end, and which of their processes survive. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runProgram, type Program, type ProgramResult } from '../../src/process/run-program.ts';
import { lives, until } from '../executor/harness.ts';

const skip = process.platform === 'linux' ? false : 'needs /proc';

function sh(script: string, options: Partial<Program> = {}): Promise<ProgramResult> {
  return runProgram({ argv: ['sh', '-c', script], timeoutMs: Infinity, ...options });
}

test('returns the output and exit status of a child process', { skip }, async () => {
  assert.deepEqual(await sh('cat; echo no >&2; exit 3', { input: 'ä' }), {
    ok: false,
    end: 'exited',
    code: 3,
    stdout: 'ä',
    stderr: 'no\n',
  });
  for (const [end, script, options] of [
    ['killed', 'kill $$', {}],
    ['timeout', 'sleep 1000', { timeoutMs: 1 }],
    ['overflow', 'yes', { stdoutLengthMax: 100 }],
    ['aborted', 'true', { signal: AbortSignal.abort() }],
    ['missing', '', { argv: ['no-such-program'] }],
    ['unstarted', '\0', {}],
  ] as const) {
    const result = await sh(script, options);
    assert.deepEqual([result.ok, result.end], [false, end]);
  }
});

test(
  'only a foreground program stays in the process group that receives Ctrl-C',
  { skip },
  async () => {
    const script = 'test $(cut -d " " -f 5 /proc/$$/stat) = $(cut -d " " -f 5 /proc/$PPID/stat)';
    assert.equal((await sh(script, { mode: 'foreground' })).ok, true);
    assert.equal((await sh(script)).ok, false);
  },
);

test(
  'aborting kills the whole process group, and force-kills a foreground program that ignores SIGTERM',
  { skip },
  async () => {
    for (const [mode, script] of [
      ['group', 'sleep 1000 & echo $!; wait'],
      ['foreground', 'trap "" TERM; echo $$; exec sleep 1000'],
    ] as const) {
      const stop = new AbortController();
      let pid = 0;
      const onText = (text: string): void => {
        pid = Number(text);
        stop.abort();
      };
      assert.equal((await sh(script, { mode, onText, signal: stop.signal })).end, 'aborted');
      assert.ok(await until(() => !lives(pid)));
    }
  },
);

test(
  'a program run in the background can exit while its child process keeps running',
  { skip },
  async (t) => {
    const alive = setInterval(() => undefined, 1000);
    t.after(() => clearInterval(alive));
    let pid = 0;
    const { ok } = await sh('sleep 1000 & echo $!', {
      mode: 'background',
      onText: (text) => (pid = Number(text)),
    });
    assert.ok(ok && (await until(() => pid > 0)) && lives(pid));
    process.kill(pid);
  },
);

test(
  'a program failure takes precedence over an error in reading its output',
  { skip },
  async () => {
    const output = (): Promise<void> => Promise.reject(new Error('unreadable'));
    await assert.rejects(sh('true', { output }), /unreadable/);
    assert.equal((await sh('false', { output })).ok, false);
  },
);
