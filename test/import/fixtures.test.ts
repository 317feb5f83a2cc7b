/**
 * Tests that every recorded workflow in the fixtures becomes a valid pipeline whose graph and run
 * times match the reference figures.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import test from 'node:test';
import { outline } from '../../src/core/plan/preview/schedule.ts';
import {
  fixturePath,
  readFixture,
  recordedWorkflows,
  skipWithoutWorkflows,
} from '../fixtures/find.ts';
import { UNPUBLISHED } from '../fixtures/manifest.ts';
import { imported, needsOf } from './support.ts';

const skip = skipWithoutWorkflows();

test(
  'the task graph and timings of every fixture match the reference after a round trip [full]',
  { skip },
  async (t) => {
    const all = recordedWorkflows();
    assert.ok(all.length >= 20);
    for (const [name, reference] of all) {
      await t.test(name, async () => {
        const { spec, notes } = await imported(readFixture(name));
        assert.equal(spec.modules.length, reference.tasks);
        assert.equal(
          spec.modules.reduce((sum, { needs }) => sum + needs.length, 0),
          reference.edges,
        );
        // Durations are rounded to whole milliseconds, with a minimum of 1, so allow 1 ms per
        // module.
        const slackMs = spec.modules.length;
        const sumMs = spec.modules.reduce((sum, { durationMs }) => sum + durationMs, 0);
        assert.ok(
          Math.abs(sumMs - reference.sumRuntime * 1000) <= slackMs,
          `${sumMs} ms of ${reference.sumRuntime} s`,
        );
        const { criticalPath, criticalPathMs } = outline(spec.modules);
        assert.ok(
          Math.abs(criticalPathMs - reference.criticalPath * 1000) <= criticalPath.length,
          `${criticalPathMs} ms of ${reference.criticalPath} s`,
        );
        assert.equal(
          spec.modules.filter(({ durationMs }) => durationMs === 0).length,
          reference.noRuntime,
        );
        assert.equal(
          notes.some((note) => note.includes('half a millisecond')),
          reference.zeroRuntime > 0,
          notes.join(),
        );
      });
    }
  },
);

test(
  'importing a workflow gives the same pipeline for schema versions 1.3, 1.4 and 1.5',
  { skip },
  async () => {
    const [old, newer, recent] = await Promise.all(
      [
        'wfinstances-old-format/montage-2mass-005d-001.v1.3.json',
        'wfinstances-old-format/montage-2mass-005d-001.v1.4.json',
        'wfinstances/montage-chameleon-2mass-005d-001.json',
      ].map((name) => imported(readFixture(name))),
    );
    assert.deepEqual(old?.spec, newer?.spec);
    // A kilobyte in version 1.3 is 1,000 bytes, as the byte counts in the 1.4 and 1.5 files confirm.
    assert.deepEqual(
      old?.spec.modules.map(({ requires }) => requires.memory),
      recent?.spec.modules.map(({ requires }) => requires.memory),
    );
    assert.ok((old?.spec.modules[0]?.requires.memory ?? 0) > 1_000_000);
    assert.deepEqual(old && needsOf(old.spec), recent && needsOf(recent.spec));
  },
);

test(
  'imported tasks request cores and memory only if the workflow recorded them',
  { skip },
  async () => {
    for (const name of [
      'wfinstances/blast-chameleon-small-001.json',
      'wfinstances/seismology-chameleon-100p-001.json',
      ...(existsSync(fixturePath(UNPUBLISHED.luaBuild)) ? [UNPUBLISHED.luaBuild] : []),
    ]) {
      const { workflow } = JSON.parse(readFixture(name)) as {
        workflow: { execution: { tasks: { coreCount?: number; memoryInBytes?: number }[] } };
      };
      const { spec } = await imported(readFixture(name));
      assert.deepEqual(
        spec.modules.map(({ requires: { cpu, memory } }) => [cpu, memory]),
        workflow.execution.tasks.map(({ coreCount = 1, memoryInBytes = 0 }) => [
          coreCount,
          memoryInBytes,
        ]),
        name,
      );
    }
  },
);
