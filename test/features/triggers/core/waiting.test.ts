/** `trigger add --waiting` in the reducer. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { servingRun } from '../../../../src/core/cell/job-code/new-code.ts';
import { versionOfExecution } from '../../../../src/core/cell/job-code/versions.ts';
import { triggerValueOf } from '../../../../src/core/cell/occasions/rows.ts';
import {
  decodeStoredRun,
  encodeStoredRun,
} from '../../../../src/core/cell/occasions/stored-run.ts';
import { ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { TASK_EXPORT } from '../../../../src/core/cell/spec/task-modules.ts';
import type { Outcome, Reply, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { idempotencyKeyOf } from '../../../../src/core/cell/state/requests/idempotency.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import type { Row } from '../../../../src/core/cell/tables/table.ts';
import { decodeValue, encodeValue } from '../../../../src/core/cell/tables/values.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { countOlderJobs } from '../../../../src/features/triggers/core/waiting.ts';
import { CID_EXAMPLE } from '../../../../src/http/server/schemas.ts';
import type { JobFields } from '../../../../src/pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../../../src/pipeline/jobs/with-job-options.ts';
import { rootsOfTrigger } from '../../../../src/runtime/blobs/roots.ts';
import {
  module,
  spec,
  succeeded,
  TestCell,
  type ModuleSketch,
} from '../../../core/cell/support/cells.ts';
import { copyOf, isWhole } from '../../../core/cell/support/halves.ts';

const name = 'mail';

function task(bundle: string, sketch: ModuleSketch = {}): RunSpec {
  const action = { type: 'bundle', bundle, export: TASK_EXPORT, sourceName: './jobs.ts' } as const;
  return {
    ...spec([module(name, [], { action, ...sketch })], name),
    bundles: { [bundle]: bundle },
  };
}

function put(run: RunSpec, flag?: '--waiting') {
  const value = encodeValue('triggers', {
    on: { schedule: [], overlap: 'default', catchUpMs: 0 },
    spec: encodeStoredRun(run),
    by: '',
    ...(flag && { waiting: { edit: 0 } }),
  });
  return { type: 'trigger', action: 'put', name, row: '', value, wall: 1 } as const;
}

class TaskCell extends TestCell {
  readonly session: number;

  constructor(first: RunSpec) {
    super();
    this.apply({ type: 'level', level: LEVEL });
    this.session = this.open('a', { capabilities: { tools: ownTools, slots: 8 } });
    this.deploy(first);
  }

  get row(): Row {
    return this.state.tables.triggers.rows.get(name)![0]!;
  }

  /** Returns the ID of the version. */
  deploy(run: RunSpec, flag?: '--waiting'): string {
    assert.deepEqual(this.apply(put(run, flag)), { type: 'ok' });
    return this.row.versions[0].id;
  }

  start(options: JobFields = {}): RunRecord {
    const { id: row, versions } = this.row;
    const stored = decodeStoredRun(triggerValueOf(versions[0]).spec)!;
    const job = withJobOptions({ ...stored, params: { input: '7' } }, options, { name, now: 0 });
    const occasion = { kind: 'manual', occasion: String(this.index), wall: this.now } as const;
    const trigger = { name, row, version: versions[0].id };
    return this.runOf(
      this.apply({ type: 'fire', ...trigger, ...occasion, spec: encodeStoredRun(job) }),
    );
  }

  runOf(reply: Reply): RunRecord {
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return this.state.runs.get(reply.run)!;
  }

  /** Claims a job, and returns the code that it then has. */
  assign(job: RunRecord): string {
    assert.notEqual(this.claim(job.number, 0, this.session), 0);
    isWhole(this);
    return Object.keys(job.spec.bundles).join();
  }

  finish(job: RunRecord, outcome: Outcome = succeeded()): void {
    this.result(job.number, 0, job.modules[0]!.fence, outcome);
  }
}

test('a job gets the new code, and keeps its input, key, locks and settings', () => {
  const cell = new TaskCell(task('bug', { timeoutMs: 1000 }));
  const job = cell.start({ mutex: 'user' });
  const key = idempotencyKeyOf(cell.state, job.modules[0]!);
  const { revision } = job;
  cell.deploy(task('fix', { timeoutMs: 2000, env: { COLUMN: 'new' } }), '--waiting');
  assert.equal(job.revision, revision);
  assert.equal(cell.assign(job), 'fix');
  const { timeoutMs, env, policy } = job.spec.modules[0]!;
  assert.deepEqual(
    [timeoutMs, env, policy!.limits],
    [1000, { COLUMN: 'new' }, [{ key: 'user', max: 1 }]],
  );
  assert.deepEqual(job.spec.params, { input: '7' });
  const restored = copyOf(cell).state;
  assert.equal(idempotencyKeyOf(restored, restored.runs.get(job.number)!.modules[0]!), key);
});

test('without the flag, jobs keep their code and are counted, until the command is repeated with it', () => {
  const cell = new TaskCell(task('bug'));
  const [first, second] = [cell.start(), cell.start()];
  cell.start({ delay: '1h' });
  cell.deploy(task('fix'));
  cell.start();
  assert.equal(cell.assign(first), 'bug');
  assert.deepEqual(countOlderJobs(cell.state, cell.row), { updated: 0, executing: 0, kept: 3 });
  const version = cell.deploy(task('fix'), '--waiting');
  assert.deepEqual(countOlderJobs(cell.state, cell.row), { updated: 3, executing: 1, kept: 0 });
  assert.equal(cell.assign(second), 'fix');
  for (const flag of ['--waiting', undefined] as const)
    assert.equal(cell.deploy(task('fix'), flag), version);
});

test('later versions without the flag keep the flagged code, with its files, for earlier jobs and their reruns', () => {
  const cell = new TaskCell(task('bug'));
  const [job, done] = [cell.start(), cell.start()];
  cell.assign(done);
  cell.finish(done);
  const file = {
    kind: 'file',
    cid: CID_EXAMPLE as Cid,
    size: 40_000,
    name: 'jobs.ts',
    count: 1,
  } as const;
  cell.deploy({ ...task(file.cid), bundles: { [file.cid]: file } }, '--waiting');
  cell.deploy(task('second'));
  const later = cell.start();
  cell.deploy(task('third'));
  assert.deepEqual(
    rootsOfTrigger(cell.row.versions[0]).map(({ cid }) => cid),
    [file.cid],
  );
  const rerun = cell.runOf(
    cell.apply({
      type: 'rerun',
      requestKey: 'again',
      run: done.number,
      failedOnly: false,
      modules: [],
    }),
  );
  assert.deepEqual(
    [job, rerun, later].map((one) => cell.assign(one)),
    [file.cid, file.cid, 'second'],
  );
});

test('a job with other tasks keeps its code, and is counted', () => {
  const cell = new TaskCell(task('bug'));
  const job = cell.start();
  const fix = task('fix');
  const [mail] = fix.modules;
  cell.deploy(
    {
      ...fix,
      modules: [
        { ...mail!, name: 'load' },
        { ...mail!, needs: [0] },
      ],
    },
    '--waiting',
  );
  assert.deepEqual(countOlderJobs(cell.state, cell.row), { updated: 0, executing: 0, kept: 1 });
  assert.equal(cell.assign(job), 'bug');
});

test('the jobs of a removed trigger have the new code', () => {
  const cell = new TaskCell(task('bug'));
  const job = cell.start();
  cell.deploy(task('fix'), '--waiting');
  cell.apply({ type: 'trigger', action: 'remove', name, row: cell.row.id, value: '', wall: 1 });
  assert.equal(cell.assign(job), 'fix');
});

test('a cached task takes and stores only results of its new code', () => {
  const cell = new TaskCell(task('bug', { cache: true }));
  const [done, job] = [cell.start(), cell.start()];
  cell.assign(done);
  cell.finish(done, succeeded({ value: 'old' }));
  cell.deploy(task('fix', { cache: true }), '--waiting');
  // This claim was looked up with the old code.
  assert.equal(cell.claim(job.number, 0, cell.session), 0);
  assert.equal(cell.assign(job), 'fix');
  cell.finish(job, succeeded({ value: 'new' }));
  const next = cell.start();
  cell.claim(next.number, 0, cell.session);
  assert.deepEqual(next.modules[0]!.outcome?.values, { value: 'new' });
});

test('a late result of the old code counts, but is not cached for the new code', () => {
  const cell = new TaskCell(task('bug', { cache: true }));
  const first = cell.row.versions[0].id;
  const job = cell.start();
  const claim = { run: job.number, module: 0, fence: cell.claim(job.number, 0, cell.session) };
  cell.apply({ type: 'release', claims: [claim], reason: 'lost' });
  const second = cell.deploy(task('fix', { cache: true }), '--waiting');
  cell.claim(job.number, 0, cell.session);
  cell.assign(job);
  const fences = [claim.fence, job.modules[0]!.fence];
  cell.result(job.number, 0, claim.fence, succeeded({ value: 'old' }));
  assert.equal(job.phase, 'succeeded');
  assert.deepEqual(
    fences.map((fence) => versionOfExecution(job.spec, fence)),
    [first, second],
  );
  assert.equal(cell.assign(cell.start()), 'fix');
});

test('the flag is refused for a pipeline, and a job keeps its code beside that of another platform', () => {
  const cell = new TaskCell(task('bug'));
  const job = cell.start();
  const refusal = cell.apply(put(spec([module('a')]), '--waiting'));
  assert.match(JSON.stringify(refusal), /--waiting applies only to tasks/);
  const native = { packages: ['sharp'], os: 'linux', arch: 'arm64', tools: {} };
  const npmPackages = { bundle: 'fix', parts: [], names: ['sharp'], native };
  cell.deploy(task('fix', { npmPackages }), '--waiting');
  assert.equal(cell.assign(job), 'bug');
});

test('a job is not updated if one of its modules would keep the older code', () => {
  const { modules } = withJobOptions(task('bug'), { delay: '0s' }, { name, now: 0 });
  const [mail] = task('bug').modules;
  const approval = { kind: 'approval', event: '', durationMs: 0, message: '' } as const;
  const pause = { ...modules[1]!, name: 'check', wait: approval };
  const check = { ...task('fix').modules[0]!, name: 'check' };
  for (const [before, after] of [
    [[modules[1]!, mail!], task('fix').modules],
    [
      [mail!, pause],
      [...task('fix').modules, check],
    ],
  ]) {
    const job = { ...task('bug'), modules: before! };
    const fix = { ...task('fix'), modules: after! };
    const value = { ...decodeValue('triggers', put(fix).value)!, waiting: { edit: 2 } };
    assert.equal(servingRun(job, value), undefined);
  }
});

test('a job whose settings do not allow the new code keeps its own, and is counted', () => {
  const cell = new TaskCell(task('bug', { effectful: true }));
  const job = cell.start();
  cell.deploy(task('fix', { cache: true }), '--waiting');
  assert.equal(cell.assign(job), 'bug');
  assert.deepEqual(countOlderJobs(cell.state, cell.row), { updated: 0, executing: 0, kept: 1 });
});

test('a job keeps its code if the new one is effectful or has another checkpoint directory', () => {
  for (const change of [{ effectful: true }, { checkpoint: { folder: 'state', everyMs: 1000 } }]) {
    const cell = new TaskCell(task('bug'));
    const job = cell.start();
    cell.deploy(task('fix', change), '--waiting');
    assert.equal(cell.assign(job), 'bug');
    assert.deepEqual(countOlderJobs(cell.state, cell.row), { updated: 0, executing: 0, kept: 1 });
  }
});
