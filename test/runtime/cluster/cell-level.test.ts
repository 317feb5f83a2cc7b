/** Every node knows the feature level of its cell, whether or not it stores the log. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';

for (const level of [LEVEL_MIN, LEVEL])
  test(`members and workers know that their cell is at level ${level} [full]`, () => {
    const scene = new Scene({ seed: '1', mutants: new Set() }, { nodes: 9, level });
    scene.form();
    scene.cluster.run(3000);
    const runtimes = scene.cluster.up().map(({ runtime }) => runtime!);
    assert.ok(runtimes.some(({ replica }) => replica === undefined));
    assert.deepEqual(new Set(runtimes.map(({ cellLevel }) => cellLevel)), new Set([level]));
  });
