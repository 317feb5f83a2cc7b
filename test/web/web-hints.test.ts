import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Advice, RefusedRequest } from '../../src/runtime/client/chains/advice.ts';
import type { Member } from '../../src/runtime/client/chains/chain.ts';
import type { Obstacle } from '../../src/runtime/client/chains/obstacles.ts';
import { refusalOf } from '../../src/runtime/client/chains/refusals.ts';
import { forWeb, withHint } from '../../src/web/api/web-hints.ts';

test('a refused rerun keeps its cause, and gets advice for the web UI', () => {
  const member = { shortId: 'bbbb' } as Member;
  const request = { how: 'rerun', base: { shortId: 'aaaa' } } as RefusedRequest;
  const cases: readonly (readonly [Obstacle['type'], Advice['next'], RegExp])[] = [
    ['partition', undefined, /^run aaaa may have .* of a partition\. .*Rerun from here\.$/],
    ['live', undefined, /^run bbbb is still doing the work of run aaaa\. Wait for the run/],
    ['removed', undefined, /its side effects\. .*Rerun from here\.$/],
    ['removed', { type: 'resume', member, reuse: [] }, /its side effects\. Continue from/],
  ];
  for (const [type, next, expected] of cases) {
    const reply = refusalOf({ type, member } as Obstacle, request, { next, repeats: [] });
    assert.ok('message' in reply);
    const text = withHint(forWeb(reply));
    assert.match(text, expected);
    assert.doesNotMatch(text, /skein|--/);
  }
});

test('advice stays if only the command line can follow it', () => {
  const message = 'the nodes have not kept its input files; run `skein exec --resume`';
  assert.equal(withHint(forWeb({ code: 'RUN_SPEC_GONE', message })), message);
});
