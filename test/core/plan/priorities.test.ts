/** Priorities and turns behind a backlog of many jobs or runs. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { TASK_EXPORT } from '../../../src/core/cell/spec/task-modules.ts';
import type { ClaimItem } from '../../../src/core/cell/spec/types.ts';
import { AGING_STEP_MS } from '../../../src/core/plan/aging.ts';
import { module, spec, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { names, PlannedCell } from './planned-cell.ts';

const OVERDUE_MS = 12 * AGING_STEP_MS;

function limited(key: string, max = 1): ModuleSketch {
  return { policy: { limits: [{ key, max }] } };
}

class Jobs extends PlannedCell {
  running: ClaimItem[] = [];

  constructor(slots: number) {
    super();
    this.open('a', { capabilities: { slots } });
  }

  add(task: string, priority: number, count = 1, sketch?: (job: number) => ModuleSketch): void {
    const action = {
      type: 'bundle',
      bundle: 'code',
      export: TASK_EXPORT,
      sourceName: task,
    } as const;
    for (let job = 0; job < count; job++) {
      const modules = [module(task, [], { action, ...sketch?.(job) })];
      const run = { ...spec(modules, task, { priority }), bundles: { code: 'code' } };
      const reply = this.apply({ type: 'submit', requestKey: `job ${this.index}`, spec: run });
      assert.equal(reply.type, 'run');
    }
    while (this.planner.busy) this.planner.advance();
  }

  /** Submits the run of a pipeline with one module. */
  run(name: string, priority: number, sketch: ModuleSketch = {}): void {
    this.submit([module(name, [], sketch)], undefined, name, { priority });
    while (this.planner.busy) this.planner.advance();
  }

  /** Ends the selected jobs after `ms`, and returns the tasks of those that start then. */
  step(ms: number, ends = (_task: string): boolean => true): string[] {
    this.now += ms;
    const ending = this.running.filter((item) => ends(names(this, [item])[0]!));
    for (const { run } of ending) this.result(run, 0, this.module(run, 0).fence, succeeded());
    const started = this.claimAll();
    this.running = [...this.running.filter((item) => !ending.includes(item)), ...started];
    return names(this, started);
  }

  work(totalMs: number, stepMs: number): string[] {
    return Array.from({ length: Math.ceil(totalMs / stepMs) }, () => this.step(stepMs)).flat();
  }
}

const backlogs: [string, number, (job: number) => ModuleSketch, ModuleSketch?][] = [
  ['short jobs', 10_000, () => ({})],
  ['jobs that each last longer than aging takes', OVERDUE_MS, () => ({})],
  ['jobs with a mutex each', 20_000, (job) => limited(`user ${job}`)],
  ['jobs that share many mutexes', 20_000, (job) => limited(`user ${job % 20}`)],
  ['jobs with the same limit as the urgent one', 10_000, () => limited('api'), limited('api')],
  ['long jobs with the same limit', OVERDUE_MS, () => limited('api'), limited('api')],
];

for (const [what, jobMs, sketch, urgent] of backlogs)
  test(`a higher priority goes next behind an old backlog of ${what}`, () => {
    const jobs = new Jobs(urgent === undefined ? 1 : 4);
    jobs.add('news', 5, 60, sketch);
    jobs.work(2 * jobMs + OVERDUE_MS, jobMs);
    for (let times = 0; times < 3; times++) {
      jobs.now += jobMs;
      jobs.add('reset', 6, 1, () => urgent ?? {});
      assert.deepEqual([jobs.step(0), jobs.step(1000)], [['reset'], ['news']]);
    }
  });

test('a new leader starts one job of an old backlog, and then respects priorities', () => {
  const jobs = new Jobs(1);
  jobs.add('news', 5, 20);
  jobs.now += OVERDUE_MS;
  jobs.add('reset', 6);
  jobs.planner.rebuild(jobs.state);
  assert.deepEqual(jobs.work(3000, 1000), ['news', 'reset', 'news']);
});

test('tasks of one priority take turns, and each starts its oldest job first', () => {
  const jobs = new Jobs(1);
  jobs.add('news', 5, 60);
  jobs.work(OVERDUE_MS, 10_000);
  jobs.add('thumbnail', 5, 3);
  const oldest = Math.min(
    ...[...jobs.state.runs.values()].filter((run) => run.startedAt === 0).map((run) => run.number),
  );
  assert.deepEqual(jobs.work(2000, 1000), ['thumbnail', 'news']);
  assert.equal(jobs.running[0]!.run, oldest);
  assert.deepEqual(jobs.work(4000, 1000), ['thumbnail', 'news', 'thumbnail', 'news']);
});

for (const stepMs of [1000, OVERDUE_MS])
  test(`pipelines of one priority get a mutex in their order, if each holds it for ${stepMs} ms`, () => {
    const jobs = new Jobs(4);
    const order = ['migrate', 'migrate', 'migrate', 'deploy', 'report', 'deploy'];
    for (const name of order) {
      jobs.run(name, 5, limited('database'));
      jobs.now += 1;
    }
    assert.deepEqual(jobs.work(order.length * stepMs, stepMs), order);
  });

test('among pipelines of one priority, the longest path starts first', () => {
  const jobs = new Jobs(1);
  for (const name of ['encode', 'lint', 'encode'])
    jobs.run(name, 5, { durationMs: name === 'lint' ? 1000 : 60_000 });
  assert.deepEqual(jobs.work(3000, 1000), ['encode', 'encode', 'lint']);
});

test('a higher priority goes next behind an old backlog of different pipelines', () => {
  const jobs = new Jobs(1);
  for (let at = 0; at < 60; at++) jobs.run(`film-${at}`, 5);
  jobs.work(OVERDUE_MS, 10_000);
  jobs.run('hotfix', 6);
  assert.deepEqual(jobs.step(1000), ['hotfix']);
});

test('a task takes turns with the pipelines', () => {
  const jobs = new Jobs(1);
  for (const name of ['build', 'lint', 'docs']) jobs.run(name, 5);
  jobs.add('mail', 5, 3);
  assert.deepEqual(jobs.work(6000, 1000), ['build', 'mail', 'lint', 'mail', 'docs', 'mail']);
});

test('a module with a mutex ages while newer runs go first because they hold less', () => {
  const jobs = new Jobs(2);
  const run = jobs.submit([
    module('server', [], { durationMs: 60_000 }),
    module('tests', [], limited('db')),
  ]);
  for (let at = 0; at < 20; at++) jobs.run('lint', 5);
  for (let times = 0; times < 9; times++) jobs.step(5000, (name) => name === 'lint');
  assert.equal(jobs.module(run, 1).phase, 'claimed');
});

test('a task of short jobs keeps its half of the slots beside a backlog of long ones', () => {
  const jobs = new Jobs(4);
  jobs.add('export', 5, 20);
  jobs.add('mail', 5, 20);
  assert.deepEqual(jobs.step(0).sort(), ['export', 'export', 'mail', 'mail']);
  for (let times = 0; times < 5; times++)
    assert.deepEqual(
      jobs.step(100, (task) => task === 'mail'),
      ['mail', 'mail'],
    );
});

test('a starved backlog gets one claim each time it has aged past a higher priority', () => {
  const jobs = new Jobs(1);
  jobs.add('news', 3, 10);
  jobs.add('reset', 5, 60);
  const order = jobs.work(8 * AGING_STEP_MS, 5000).map((task) => task[0]);
  assert.match(order.join(''), /^(?:r{11,12}n){3}r+$/);
});

test('a job ages for a limit although other jobs of its task are served', () => {
  const jobs = new Jobs(2);
  jobs.add('import', 7, 60, () => limited('api'));
  jobs.add('sync', 5, 1, () => limited('api'));
  const waiting = [...jobs.state.runs.values()].at(-1)!;
  jobs.add('sync', 5, 60);
  jobs.work(AGING_STEP_MS, 5000);
  assert.equal(waiting.startedAt, 0);
  jobs.work(3 * AGING_STEP_MS, 5000);
  assert.notEqual(waiting.startedAt, 0);
});

test('a run ages behind the longer paths of its own pipeline, whatever its mutex', () => {
  for (const sketch of [{}, limited('user')]) {
    const jobs = new Jobs(1);
    jobs.add('build', 5, 1, () => ({ ...sketch, durationMs: 1 }));
    const waiting = [...jobs.state.runs.values()].at(-1)!;
    for (let times = 0; times < 8; times++) {
      jobs.add('build', 5, 1, () => ({ durationMs: 60_000 }));
      jobs.step(5000);
    }
    assert.notEqual(waiting.startedAt, 0);
  }
});
