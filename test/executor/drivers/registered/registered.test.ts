/** Functions that the embedding program registered. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ModuleContext } from '../../../../src/ports/module-function.ts';
import { bench, registered } from '../../harness.ts';

test('a registered function receives its context, and returns values and a log tail', async (t) => {
  const seen: ModuleContext[] = [];
  const { run, executor } = bench(t, {
    registered: {
      greet: (context) => {
        seen.push(context);
        context.log('hello %s', context.params['who']);
        return {
          greeting: `hi ${JSON.stringify(context.needs['ask']?.outputs['name'])}`,
          env: { ...context.env },
        };
      },
      later: async () => 5,
    },
  });
  const outcome = await run(
    registered('greet', {
      params: { who: 'you' },
      needs: { ask: { name: 'Ada' } },
      env: { A: '1' },
      fence: 31_000_000,
    }),
  );
  assert.deepEqual(outcome.values, { greeting: 'hi "Ada"', env: { A: '1' } });
  assert.equal(outcome.tail, 'hello you\n');
  assert.deepEqual(
    [
      seen[0]?.runId,
      seen[0]?.runName,
      seen[0]?.module,
      seen[0]?.attempt,
      seen[0]?.fence,
      seen[0]?.idempotencyKey,
    ],
    ['r1-c0ffee', 'demo', 'build', 1, 31_000_000, 'key-1'],
  );
  assert.deepEqual((await run(registered('later'))).values, { value: 5 });
  assert.equal(executor.supervisorPid, undefined, 'no process is started for it');
});

test('reports the failures of registered functions', async (t) => {
  const { run } = bench(t, {
    registered: {
      fails: () => {
        throw new RangeError('no');
      },
      rejects: async () => Promise.reject(new Error('later')),
      big: () => ({ x: 'y'.repeat(1100000) }),
      hostileLater: async () =>
        new Proxy(
          {},
          {
            ownKeys: () => {
              throw new Error('keys');
            },
          },
        ),
      hostile: () => ({
        get a(): number {
          throw new Error('getter');
        },
      }),
    },
  });
  assert.match(
    (await run(registered('fails'))).error?.message ?? '',
    /^RangeError: no\n\s+at .*registered\.test\.ts/,
  );
  assert.equal((await run(registered('rejects'))).error?.code, 'MODULE_THREW');
  assert.equal((await run(registered('big'))).error?.code, 'MODULE_OUTPUT');
  assert.match(
    (await run(registered('hostile'))).error?.message ?? '',
    /invalid return value: Error: getter/,
  );
  assert.equal((await run(registered('hostileLater'))).error?.code, 'MODULE_OUTPUT');
  const unknown = await run(registered('absent'));
  assert.equal(unknown.error?.code, 'MODULE_SPAWN');
  assert.match(
    unknown.error?.message ?? '',
    /no registered function "absent"; registered functions: big, fails, hostile, hostileLater, rejects/,
  );
});

test('hundreds of concurrent function calls do not starve the event loop', async (t) => {
  const { run, executor } = bench(t, {
    registered: {
      spin: () => {
        const end = performance.now() + 0.2;
        while (performance.now() < end);
      },
    },
  });
  let turns = 0;
  const ticking = setInterval(() => turns++, 1);
  await Promise.all(
    Array.from({ length: 500 }, () => run(registered('spin', { spec: { timeoutMs: 60_000 } }))),
  );
  clearInterval(ticking);
  assert.ok(turns >= 5, `${turns} turns`);
  assert.deepEqual(executor.running(), []);
});

test('the warning about a blocked event loop names the function and suggests a fix', async (t) => {
  const { run, notes } = bench(t, {
    registered: {
      compute: () => {
        for (const from = performance.now(); performance.now() - from < 600;);
        return 1;
      },
    },
  });
  assert.equal((await run(registered('compute'))).ok, true);
  const [note] = notes.filter(({ event }) => event === 'function-held-node');
  assert.match(
    note?.message ?? '',
    /"compute" \(module build\) blocked this node's event loop for \d\.\d s.*uses: \.\/file\.ts#compute/,
  );
});
