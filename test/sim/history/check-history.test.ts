/** S23 on histories made by hand: what is legal, and each kind of violation. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { checkHistory, type HistoryVerdict } from '../../../sim/history/check-history.ts';
import {
  cancel,
  cancelled,
  final,
  known,
  local,
  looks,
  made,
  result,
  RUN,
  Story,
  strong,
  submit,
  unknownRun,
} from './support.ts';

const [a, b] = ['succeeded 5 1f', 'succeeded 9 2e'];

function story(): Story {
  return new Story().whole(submit(), made);
}

function check({ events }: Story): HistoryVerdict {
  return checkHistory(events);
}

function passes(history: Story): void {
  assert.deepEqual(check(history).problems, []);
}

function fails(history: Story, words: RegExp): void {
  const { verdict, problems } = check(history);
  assert.equal(verdict, 'violation');
  assert.equal(problems.length, 1, problems.join('\n'));
  assert.match(problems[0]!, words);
}

test('the history checker accepts a run that is submitted, read and finished', () => {
  const history = story()
    .whole(submit(), known)
    .whole(strong(), looks('queued', '', ''))
    .whole(local(), looks('queued', '', ''))
    .whole(strong(), looks('running', a, ''));
  passes(
    history
      .whole(local(), looks('running', '', ''))
      .whole(result(), looks('succeeded'))
      .whole(strong(), looks('succeeded', a, b))
      .whole(cancel(), final)
      .whole(submit(), known),
  );
  const { verdict, operations, runs } = check(history);
  assert.deepEqual({ verdict, operations, runs }, { verdict: 'ok', operations: 10, runs: 1 });
});

test('a resumed run returns to its previous phase, and a finished run cannot be paused', () => {
  passes(
    story()
      .whole(strong(), looks('queued', '', ''))
      .whole(strong(), looks('paused', '', ''))
      .whole(strong(), looks('queued', '', ''))
      .whole(local(), looks('paused', '', ''))
      .whole(strong(), looks('running', '', ''))
      .whole(strong(), looks('paused', a, ''))
      .whole(local(), looks('running', a, '')),
  );
  fails(
    story()
      .whole(strong(), looks('running', '', ''))
      .whole(strong(), looks('paused', '', ''))
      .whole(strong(), looks('queued', '', '')),
    /cannot be placed/,
  );
  fails(
    story()
      .whole(strong(), looks('succeeded', a, b))
      .whole(strong(), looks('paused', '', '')),
    /cannot be placed/,
  );
});

test('a run may stay active after its modules finish while its cached artifacts are verified', () => {
  const cached = 'cached 0 1f';
  passes(
    story()
      .whole(strong(), looks('running', a, cached))
      .whole(strong(), looks('running', a, '#2 '))
      .whole(strong(), looks('succeeded', a, `#2 ${b}`)),
  );
  passes(
    story()
      .whole(strong(), looks('running', a, cached))
      .whole(strong(), looks('succeeded', a, cached)),
  );
  fails(story().whole(strong(), looks('running', a, b)), /cannot be placed/);
});

test('the history checker detects the loss of an acknowledged submission', () => {
  fails(
    story().whole(strong(), unknownRun),
    /cannot be placed:\n.*read abcd-cell strong s → unknownRun\n[^]*submit k1 → accepted/,
  );
  fails(story().whole(cancel(), unknownRun), /cancel abcd-cell → unknownRun/);
});

test('the history checker detects a run created twice, or two runs with the same request key', () => {
  fails(
    story().whole(submit(), { ...known, run: 'efgh-cell' } as typeof known),
    /submit k1 → accepted run=efgh-cell/,
  );
  fails(story().whole(submit(), made), /duplicate=false/);
  passes(story().whole(submit('k2'), { ...made, run: 'efgh-cell' } as typeof made));
  passes(story().whole(submit(), { ...made, run: 'efgh-othercell' } as typeof made));
});

test('a submission may be reported as a duplicate of one whose outcome is unknown', () => {
  passes(new Story().lost(submit()).whole(submit(), known));
  passes(new Story().lost(submit()).whole(submit(), made));
  passes(new Story().whole(submit(), known));
});

test('of two concurrent submissions, the duplicate may return first', () => {
  const history = new Story();
  const first = history.begin(submit(), 'c1');
  history.whole(submit(), known, 'c2');
  first.returned(made);
  passes(history);
});

test('a run with conditional modules may continue after cancellation, but cannot succeed', () => {
  const cleaning = (): Story =>
    new Story()
      .whole({ type: 'submit', key: 'k1', cleansUp: true }, made)
      .whole(cancel(), cancelled)
      .whole(strong(), looks('running', ''));
  passes(cleaning().whole(result(), looks('cancelled')));
  fails(cleaning().whole(strong(), looks('succeeded', a)), /→ run succeeded/);
});

test('the history checker detects a cancellation that is later undone', () => {
  fails(story().whole(cancel(), cancelled).whole(strong(), looks('running', '')), /→ run running/);
  fails(
    story().whole(cancel(), cancelled).whole(strong(), looks('succeeded', a)),
    /→ run succeeded/,
  );
  fails(
    story().whole(cancel(), cancelled).whole(result(), looks('failed')),
    /result abcd-cell → run failed/,
  );
  fails(
    story().whole(cancel(), cancelled).whole(local(), looks('succeeded', a)),
    /→ run succeeded/,
  );
  fails(
    story().whole(strong(), looks('succeeded', a)).whole(cancel(), cancelled),
    /cancel abcd-cell → cancelled/,
  );
  passes(
    story()
      .whole(cancel(), cancelled)
      .whole(local(), looks('running', ''))
      .whole(strong(), looks('cancelled', 'cancelled 0')),
  );
});

test('a run may appear as cancelled only if a client tried to cancel it', () => {
  fails(story().whole(strong(), looks('cancelled', 'cancelled 0')), /→ run cancelled/);
  fails(story().whole(local(), looks('cancelled', 'cancelled 0')), /→ run cancelled/);
  passes(
    story()
      .lost(cancel())
      .whole(strong(), looks('running', ''))
      .whole(strong(), looks('cancelled', 'cancelled 0')),
  );
  fails(
    story().whole(strong(), looks('cancelled', 'cancelled 0')).lost(cancel()),
    /→ run cancelled/,
  );
  passes(story().whole(cancel(), final).whole(strong(), looks('cancelled', 'cancelled 0')));
  passes(story().whole(cancel(), final).whole(strong(), looks('succeeded', a)));
  fails(story().whole(cancel(), final).whole(strong(), looks('running', '')), /→ run running/);
});

test('the history checker detects a stale linearizable read', () => {
  fails(
    story().whole(strong(), looks('running', '')).whole(strong(), looks('queued', '')),
    /→ run queued/,
  );
  fails(
    story()
      .whole(strong(), looks('running', a, ''))
      .whole(strong(), looks('running', '', '')),
    /→ run running \[·, ·\]/,
  );
  fails(
    story()
      .whole(local(), looks('running', a, ''))
      .whole(strong(), looks('running', '', '')),
    /→ run running \[·, ·\]/,
  );
  fails(
    story().whole(result(), looks('failed')).whole(strong(), looks('running', '')),
    /→ run running/,
  );
  const overlapping = story();
  const slow = overlapping.begin(strong(), 'c2');
  overlapping.whole(strong(), looks('running', a, ''));
  slow.returned(looks('running', '', ''));
  passes(overlapping);
});

test('the history checker detects changed results and impossible run states', () => {
  fails(
    story()
      .whole(strong(), looks('running', a, ''))
      .whole(strong(), looks('running', b, '')),
    /succeeded 9 2e/,
  );
  fails(
    story().whole(strong(), looks('succeeded', a)).whole(strong(), looks('failed', a)),
    /→ run failed/,
  );
  fails(
    story()
      .whole(strong(), looks('succeeded', a))
      .whole(strong(), looks('succeeded', a, b)),
    /2e/,
  );
  fails(story().whole(strong(), looks('succeeded', a, '')), /→ run succeeded/);
  fails(story().whole(strong(), looks('running', a, b)), /→ run running/);
  fails(story().whole(result(), looks('running', '')), /result/);
  passes(
    story()
      .whole(strong(), looks('running', a, ''))
      .whole(strong(), looks('succeeded', 'succeeded 5', b)),
  );
});

test('stale reads must be monotonic within a client session, but not across sessions', () => {
  const ahead = (): Story => story().whole(local('n1.1'), looks('running', a, ''));
  fails(
    ahead().whole(local('n1.1'), looks('running', '', '')),
    /^a stale read went backwards: .*\[·, ·\], after .*\[succeeded 5 1f, ·\]$/,
  );
  fails(ahead().whole(local('n1.1'), unknownRun), /^a stale read went backwards/);
  passes(
    ahead()
      .whole(local('n1.2'), looks('running', '', ''))
      .whole(local('n2.1'), unknownRun),
  );
  const overlapping = ahead();
  const slow = overlapping.begin(local('n1.1'));
  overlapping.whole(local('n1.1'), looks('succeeded', a, b));
  slow.returned(looks('running', a, ''));
  passes(overlapping);
  fails(overlapping.whole(local('n1.1'), looks('running', a, '')), /^a stale read went backwards/);
});

test('a run with no recorded submission may start in any state, but cannot return to an earlier one', () => {
  passes(
    new Story()
      .whole(strong(), looks('running', a, ''))
      .whole(strong(), looks('cancelled', a, 'cancelled 0')),
  );
  passes(new Story().whole(strong(), unknownRun).whole(cancel(), unknownRun));
  passes(new Story().whole(cancel(), final).whole(strong(), looks('failed', 'failed 3')));
  fails(
    new Story().whole(strong(), looks('running', a, '')).whole(strong(), unknownRun),
    /run abcd-cell: not linearizable/,
  );
  fails(
    new Story().whole(cancel(), cancelled).whole(strong(), looks('running', '')),
    /run abcd-cell/,
  );
});

test('the linearizability check stays tractable with hundreds of unanswered retries', () => {
  const history = new Story();
  for (let i = 0; i < 300; i += 1) history.lost(submit());
  history.whole(submit(), known).whole(strong(), looks('running', ''));
  for (let i = 0; i < 300; i += 1) history.lost(cancel()).lost(strong());
  passes(
    history
      .whole(strong(), looks('running', ''))
      .whole(strong(), looks('cancelled', 'cancelled 0')),
  );
  assert.ok(check(history).visited < 100);
  fails(history.whole(strong(), looks('running', '')), /→ run running/);
});

test('the history checker returns "unknown" when it reaches its search limits', () => {
  const history = story().lost(cancel()).lost(submit('k9'));
  assert.deepEqual(
    { ...check(history), visited: 0 },
    { verdict: 'ok', problems: [], operations: 3, unknownOutcomes: 2, runs: 1, visited: 0 },
  );
  const limited = checkHistory(story().whole(strong(RUN), looks('queued', '')).events, {
    visitedMax: 0,
  });
  assert.equal(limited.verdict, 'unknown');
  assert.match(limited.problems[0]!, /not decided/);
});
