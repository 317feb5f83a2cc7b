/** Goal: a fault script schedules faults, and a typo gives an error with the valid forms. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { parseScript, parseScriptLine } from '../../../sim/own-pipeline/script.ts';

test('the fault script parser accepts every kind of fault', () => {
  const cases: readonly (readonly [string, unknown])[] = [
    [
      '5s cut a,b|c,d,e',
      {
        atMs: 5000,
        forMs: undefined,
        action: {
          type: 'cut',
          groups: [
            [0, 1],
            [2, 3, 4],
          ],
        },
      },
    ],
    [
      '5s cut n1, n2 | n3 for 10s',
      { atMs: 5000, forMs: 10_000, action: { type: 'cut', groups: [[0, 1], [2]] } },
    ],
    [
      '250ms cut leader',
      { atMs: 250, forMs: undefined, action: { type: 'cut', groups: [['leader']] } },
    ],
    [
      '5s cut 1->2,3',
      { atMs: 5000, forMs: undefined, action: { type: 'cutOneWay', from: [0], to: [1, 2] } },
    ],
    ['20s heal', { atMs: 20_000, forMs: undefined, action: { type: 'heal', groups: [] } }],
    [
      '20s heal a|b',
      { atMs: 20_000, forMs: undefined, action: { type: 'heal', groups: [[0], [1]] } },
    ],
    [
      '8s KILL Leader for 3s',
      { atMs: 8000, forMs: 3000, action: { type: 'kill', nodes: ['leader'] } },
    ],
    ['8s power n2,n3', { atMs: 8000, forMs: undefined, action: { type: 'power', nodes: [1, 2] } }],
    ['1m start all', { atMs: 60_000, forMs: undefined, action: { type: 'start', nodes: ['all'] } }],
    [
      '8s slow follower 20ms',
      { atMs: 8000, forMs: undefined, action: { type: 'slow', nodes: ['follower'], turnMs: 20 } },
    ],
  ];
  for (const [text, expected] of cases)
    assert.deepEqual(parseScriptLine(text, '--at', 5), { ...(expected as object), text });
});

test('fault script errors quote the line and list valid alternatives', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['5 cut a|b', /^--at '5 cut a\|b': "5" is not a time; expected a number with ms, s, m/],
    ['5s cot a|b', /unknown fault "cot", did you mean cut\? The faults are cut, heal, kill/],
    ['5s partition a|b', /did you mean cut\?/],
    ['5s', /expected one of cut, heal/],
    ['5s cut', /expected nodes, for example/],
    [
      '5s cut a|f',
      /unknown node "f"\. The nodes are n1 to n5 \(or a to e\), leader, follower, all/,
    ],
    ['5s kill laeder', /unknown node "laeder", did you mean leader\?/],
    ['5s kill n0', /unknown node "n0"/],
    ['5s cut a,b|b,c', /n2 is named twice/],
    ['5s cut all', /"all" cannot be one side of a partition/],
    [
      '5s heal for 3s',
      /"for" cannot be used with heal, only with cut, kill, power, pause, sleep, slow/,
    ],
    ['5s cut a|b for ever', /"ever" after "for" is not a duration/],
    ['5s slow n1', /expected nodes and the duration of an event-loop turn/],
  ];
  for (const [text, message] of cases)
    assert.throws(() => parseScriptLine(text, '--at', 5), { message });
});

test('a fault script allows comments and blank lines, and errors have line numbers', () => {
  assert.deepEqual(
    parseScript('# a story\n\n5s cut a|b   # here\n  20s heal\n', 'story.txt', 3).map(
      ({ text }) => text,
    ),
    ['5s cut a|b', '20s heal'],
  );
  assert.throws(() => parseScript('5s heal\n\n6s hael\n', 'story.txt', 3), {
    message: /^story\.txt:3 '6s hael': unknown fault "hael", did you mean heal\?/,
  });
});

test('the fault script parser either accepts arbitrary text or rejects it with an error message', () => {
  const word = fc.oneof(
    fc.constantFrom(
      '5s',
      'cut',
      'heal',
      'kill',
      'slow',
      'for',
      'a,b|c',
      'n1->n2',
      'leader',
      'all',
      '|',
      ',',
      '->',
      '20ms',
    ),
    fc.string({ maxLength: 8 }),
  );
  fc.assert(
    fc.property(fc.array(word, { maxLength: 6 }), (words) => {
      const text = words.join(' ');
      try {
        assert.ok(parseScriptLine(text, '--at', 3).atMs >= 0);
      } catch (error) {
        assert.ok(
          (error as Error).constructor === Error &&
            (error as Error).message.startsWith(`--at '${text.trim()}': `),
          String(error),
        );
      }
    }),
  );
});
