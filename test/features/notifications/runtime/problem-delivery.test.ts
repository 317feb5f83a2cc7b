/** Causes every kind of trigger problem, and follows it through the leader's duties to a receiver. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { jobSpec } from '../../../../sim/workload/job-spec.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { messageOf } from '../../../../src/features/notifications/io/message.ts';
import { Delivery } from '../../../../src/features/notifications/runtime/delivery.ts';
import { StallWatch } from '../../../../src/features/notifications/runtime/stall-watch.ts';
import { openAlerts } from '../../../../src/features/triggers/core/alerts.ts';
import { TriggerWatch } from '../../../../src/features/triggers/runtime/trigger-watch.ts';
import {
  FAILED_JOBS_BYTES_MAX,
  LIVE_RUNS_PER_TRIGGER_MAX,
} from '../../../../src/records/automation/trigger-limits.ts';
import {
  problemCodes,
  REJECTIONS_MAX,
  type ProblemCode,
} from '../../../../src/records/automation/trigger-problems.ts';
import { LIMITED_SECRETS_TOOL } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { failed, module, spec, succeeded } from '../../../core/cell/support/cells.ts';
import { goOn } from '../../../core/cell/support/halves.ts';
import { branch, Following, pull } from '../../repositories/runtime/following.ts';
import { cron, HOUR, MINUTE, type Schedules } from '../../triggers/runtime/schedules.ts';
import { Reporting, runOf } from '../core/reporting.ts';
import { leading } from './leading.ts';

const node = nodeId('a');
const files = {
  path: '/in',
  glob: ['*'],
  settledMs: 1000,
  pollMs: 1000,
  param: 'f',
  labels: [],
  node,
};

function listen({ cell }: Schedules, pipeline = ''): void {
  const on = ['failure', 'recovery', 'stalled'] as const;
  const value = encodeValue('receivers', {
    sealed: '0.key.url',
    display: '',
    format: 'json',
    on,
    pipeline,
    by: '',
  });
  cell.apply({ type: 'put', table: 'receivers', key: `ops${pipeline}`, row: '', value });
}

function watched(pipeline = ''): Following {
  const ci = new Following();
  ci.endsRuns = false;
  ci.cell.open('a', { capabilities: { tools: { [LIMITED_SECRETS_TOOL]: '1' } } });
  const value = encodeValue('secrets', { sealed: '0.key.text', by: '', at: 0 });
  ci.cell.apply({ type: 'put', table: 'secrets', key: 'KEY', row: '', value });
  listen(ci, pipeline);
  return ci;
}

/** Leaves a failed job that takes this fraction of the budget. */
function failJob(ci: Following, fraction: number): void {
  ci.put({});
  const number = ci.cell.submit([module('a')]);
  ci.cell.apply({ type: 'cancel', run: number, reason: '' });
  const run = ci.cell.state.runs.get(number)!;
  const valuesBytes = fraction * FAILED_JOBS_BYTES_MAX;
  const summary = { ...run.spec, name: 't', isFailedJob: true } as const;
  ci.cell.state.failedJobs.set(number, { ...run, phase: 'failed', spec: summary, valuesBytes });
}

/** Returns the titles that the receivers get, one per line. */
function received(ci: Schedules, ms = 3 * MINUTE): string {
  const hooks = {
    state: () => ci.cell.state,
    lacksLeader: () => false,
    isCutOff: () => false,
    cutOffFrom: () => [],
  };
  const { notifications, pass } = leading(ci, (leader) => [
    new TriggerWatch(leader),
    new Delivery(leader),
    new StallWatch(leader.context, hooks),
  ]);
  pass(ms);
  return notifications.map((one) => messageOf(one).title).join('\n');
}

/** Each function causes the problem, and returns the title to expect. */
const causes: Record<ProblemCode, (ci: Following) => RegExp> = {
  missed(ci) {
    ci.put(cron('0 3 * * *'));
    ci.pass(20 * HOUR);
    return /missed a scheduled time/;
  },
  blocked(ci) {
    ci.put(cron('* * * * *'));
    ci.pass(4 * MINUTE, MINUTE);
    return /is blocked/;
  },
  replaced(ci) {
    ci.put({ ...cron('* * * * *'), overlap: 'replace' });
    ci.pass(4 * MINUTE, MINUTE);
    return /keeps replacing/;
  },
  unplaceable(ci) {
    ci.put({}, spec([module('a', [], { requires: { os: ['win32'] } })]));
    ci.fire('1', { kind: 'manual' });
    return /has a run that no node can take/;
  },
  stuck(ci) {
    ci.put({});
    ci.cell.apply({ type: 'queuePause', on: true, reason: '' });
    ci.fire('1', { kind: 'manual' });
    ci.cell.now += HOUR;
    return /has a stuck run/;
  },
  'watch-failed'(ci) {
    ci.put({ files });
    ci.cell.apply({ type: 'watcher', name: 't', row: ci.view().id, node, problem: 'unreadable' });
    return /cannot process its files/;
  },
  unwatched(ci) {
    ci.put({ files });
    ci.cell.apply({ type: 'nodeDrain', node, on: true });
    return /has no node to watch its directory/;
  },
  'bad-signatures'(ci) {
    const { id: row } = ci.follow({ webhookSecret: 'KEY' }).view();
    for (let count = 0; count < REJECTIONS_MAX; count++)
      ci.cell.apply({ type: 'triggerMark', wall: ci.wall, name: 't', row, mark: 'rejected' });
    return /is rejecting deliveries/;
  },
  'secret-unavailable'(ci) {
    ci.follow({ tokenSecret: 'KEY' });
    ci.cell.apply({ type: 'delete', table: 'secrets', key: 'KEY', row: '' });
    return /secret/;
  },
  overdue(ci) {
    ci.follow({}, { expectMs: MINUTE });
    return /is overdue/;
  },
  elsewhere(ci) {
    ci.put(cron('* * * * *'));
    ci.cell.open('b');
    goOn(ci.cell, ['b'], { yields: true });
    ci.pass(MINUTE);
    return /stalled/;
  },
  'poll-failed'(ci) {
    ci.follow().server.listError = new Error('the token has expired');
    ci.work();
    return /cannot poll/;
  },
  'many-failures'(ci) {
    failJob(ci, 0.1);
    return /many failed jobs/;
  },
  'failures-full'(ci) {
    failJob(ci, 0.7);
    return /refuses jobs/;
  },
};

for (const code of problemCodes)
  test(`the problem ${code} reaches a receiver once`, () => {
    const ci = watched();
    const title = causes[code](ci);
    const titles = received(ci);
    assert.deepEqual(
      openAlerts(ci.cell.state).map((alert) => alert.code),
      [code],
    );
    assert.match(titles, title);
    assert.doesNotMatch(titles, /\n/);
  });

test('a repository at its limit of runs reaches a receiver, although it skips nothing [full]', () => {
  const ci = watched().follow();
  for (let at = 0; at <= LIVE_RUNS_PER_TRIGGER_MAX; at++) ci.push(branch('b', `topic-${at}`));
  assert.equal(received(ci.work(), HOUR + MINUTE), 'Trigger t is blocked');
});

for (const [kind, selected] of Object.entries({ trigger: 't', pipeline: 'shop' }))
  test(`a repository's problems reach a receiver that names its ${kind}`, () => {
    const ci = watched(selected).follow();
    ci.server.outcome = ({ revision }) => {
      const name = revision.pullRequest ? 'proposed' : 'shop';
      return { type: 'run', spec: { ...spec([module('a')]), name }, overlap: 'default' };
    };
    ci.push(branch('b')).work().push(pull('c', false)).work();
    ci.server.outcome = () => ({ type: 'invalid', problem: 'unknown key' });
    ci.push(branch('d')).work();
    causes['poll-failed'](ci);
    assert.deepEqual(
      ci.runs.map((run) => run.spec.name),
      ['shop', 'proposed', 't'],
    );
    assert.match(received(ci), /^t failed.*\nTrigger t cannot poll its repository$/);
  });

test('the first success after an invalid file is a recovery', () => {
  const ci = new Reporting();
  listen(ci, 'pipeline');
  ci.end(ci.build(branch('b')), succeeded());
  ci.build(branch('c'), { outcome: 'problem', detail: 'invalid' });
  ci.end(ci.build(branch('d')), succeeded());
  assert.match(received(ci), /^t failed.*\npipeline .*recovered/);
});

test('a failed `skein exec` is reported without its arguments or internal paths', () => {
  for (const [description, title] of [
    ['/usr/bin/mysql -phunter2', 'exec: mysql failed'],
    ['PASSWORD=a/hunter2 psql', 'exec failed'],
    ['…hunter2 and the rest of a long command', 'exec failed'],
  ] as const) {
    const ci = watched();
    const { cell } = ci;
    const modules = [{ ...module('command'), description }];
    const submitted = { ...spec(modules, 'exec'), params: { in1: 'bafk' } };
    const reply = cell.apply({ type: 'submit', requestKey: 'key', spec: submitted });
    assert.ok(reply.type === 'run');
    const error = { code: 'MODULE_EXIT', message: '000001-644-/a: exit code 1' };
    cell.result(reply.run, 0, cell.claim(reply.run, 0, cell.open('b')), { ...failed(), error });
    const { notifications, pass } = leading(ci, (leader) => [new Delivery(leader)]);
    pass(MINUTE);
    const sent = notifications[0]!;
    assert.doesNotMatch(JSON.stringify(sent), /hunter2/);
    assert.equal(sent.error?.message, error.message, 'the fields of a webhook stay as stored');
    assert.equal(messageOf(sent).title, title);
    assert.doesNotMatch(messageOf(sent).details, /bafk|000001/);
  }
});

test('the failure of a trigger names the command that updates its task or pipeline', () => {
  const { modules, ...rest } = jobSpec({});
  const job = { ...rest, modules: [module('job', [], { action: modules[0]!.action })] };
  for (const [name, run, expected] of [
    ['job', job, /trigger add FILE --all/],
    ['other', job, /trigger add '?FILE#job'? --name other/],
    ['job', spec([module('job')], 'job'), /trigger add FILE \(/],
  ] as const) {
    const ci = watched();
    const { cell } = ci;
    ci.put({}, run, name);
    const number = runOf(ci.fire('1', { name, kind: 'manual' }));
    cell.result(number, 0, cell.claim(number, 0, cell.open('b')), failed());
    assert.equal(cell.phase(number), 'failed');
    const { notifications, pass } = leading(ci, (leader) => [new Delivery(leader)]);
    pass(MINUTE);
    assert.match(messageOf(notifications[0]!).details, expected);
  }
});
