/**
 * Plans of real workflows against independently computed figures: `lb` (no schedule is shorter) and `hlfet` (greedy, longest
 * remaining path first). What is planned is what a leader would do: `planSchedule` plays the run through the planner and
 * the reducer.
 */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { planSchedule } from '../../../src/core/plan/preview/schedule.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { importWorkflow } from '../../../src/import/import-recorded.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { module } from '../cell/support/cells.ts';
import {
  readFixture,
  recordedWorkflows,
  skipWithout,
  skipWithoutWorkflows,
} from '../../fixtures/find.ts';

const skip = skipWithoutWorkflows();

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/** Graph and exact run times, without the rounding of a pipeline file. */
function recorded(path: string): {
  modules: ReturnType<typeof module>[];
  durationsMs: Float64Array;
} {
  const { tasks } = importWorkflow(readFixture(path), { file: path }).workflow;
  return {
    modules: tasks.map(({ id, parents }) => module(id, parents)),
    durationsMs: Float64Array.from(tasks, ({ runtimeSeconds = 0 }) => runtimeSeconds * 1000),
  };
}

const seconds = (ms: number): number => ms / 1000;

test(
  'plans for real workflows respect the lower bound, and match or beat HLFET list scheduling [full]',
  { skip },
  (t) => {
    const ratios: number[] = [];
    for (const [path, reference] of recordedWorkflows()) {
      const { modules, durationsMs } = recorded(path);
      assert.equal(modules.length, reference.tasks);
      for (const [slots, { lb, hlfet }] of Object.entries(reference.ref)) {
        const plan = planSchedule(modules, { workers: Number(slots), slots: 1 }, durationsMs);
        const where = `${path} on ${slots}`;
        assert.ok(Math.abs(seconds(plan.criticalPathMs) - reference.criticalPath) < 0.001, where);
        assert.ok(
          Math.abs(seconds(plan.lowerBoundMs) - lb) < 0.001,
          `${where}: bound ${seconds(plan.lowerBoundMs)}, reference ${lb}`,
        );
        const planned = seconds(plan.makespanMs);
        assert.ok(planned >= lb - 0.001, `${where}: ${planned} is below ${lb}`);
        assert.ok(planned <= hlfet + 0.001, `${where}: ${planned / hlfet} of hlfet`);
        if (reference.tasks >= 20 && (slots === '4' || slots === '16'))
          ratios.push(planned / hlfet);
      }
    }
    t.diagnostic(
      `${ratios.length} schedules of 20 tasks and more at P = 4 and 16: mean ${mean(ratios).toFixed(5)}, highest ${Math.max(...ratios).toFixed(5)} of hlfet`,
    );
    assert.ok(ratios.length >= 34, `only ${ratios.length} schedules were compared`);
    assert.ok(mean(ratios) <= 0.995, `mean ${mean(ratios)} of hlfet`);
  },
);

test(
  'plans for imported real workflows are within 10% of HLFET list scheduling [full]',
  { skip },
  async () => {
    const ratios: number[] = [];
    for (const [path, { tasks, ref }] of recordedWorkflows()) {
      if (tasks < 20 || tasks > 1000) continue;
      const { modules } = await compileRun(
        await loadPipeline({ text: importWorkflow(readFixture(path), { file: path }).yaml }),
      );
      for (const slots of [4, 16]) {
        const { lb = 0, hlfet = 0 } = ref[String(slots)] ?? {};
        const { makespanMs, unplaced } = planSchedule(modules, { workers: slots, slots: 1 });
        assert.deepEqual(unplaced, []);
        // Each duration is off by half a millisecond at most, or by one where it was 0.
        assert.ok(makespanMs >= lb * 1000 - tasks, `${path} on ${slots}`);
        ratios.push(makespanMs / 1000 / hlfet);
      }
    }
    assert.ok(
      ratios.length >= 28 && mean(ratios) <= 1.02 && Math.max(...ratios) <= 1.1,
      `${mean(ratios)}, ${Math.max(...ratios)}`,
    );
  },
);

test(
  'schedules the example graph from the HEFT paper within the expected bounds',
  { skip: skipWithout('heft') },
  () => {
    const rows = (name: string): number[][] =>
      readFixture(`heft/canonicalgraph_${name}.csv`)
        .trim()
        .split('\n')
        .slice(1)
        .map((line) => line.split(',').slice(1).map(Number));
    const edges = rows('task_connectivity');
    const times = rows('task_exe_time');
    const modules = edges.map((_, i) =>
      module(
        `T${i}`,
        edges.flatMap((row, from) => (row[i]! > 0 ? [from] : [])),
      ),
    );
    const durationsMs = Float64Array.from(
      times,
      (row) => row.reduce((sum, time) => sum + time, 0) / row.length,
    );
    const plan = planSchedule(modules, { workers: 3, slots: 1 }, durationsMs);
    assert.deepEqual(plan.waves, [[0], [1, 2, 3, 4, 5], [6, 7, 8], [9]]);
    // Without transfers and with mean times the paper's own makespan (80, with transfers) is not undercut by any machine choice.
    assert.ok(plan.makespanMs >= plan.lowerBoundMs && plan.makespanMs <= 80, `${plan.makespanMs}`);
  },
);
