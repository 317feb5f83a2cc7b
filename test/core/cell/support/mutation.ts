import assert from 'node:assert/strict';
import test from 'node:test';
import type { reducerMutants } from '../../../../sim/mutants/flags/cell.ts';
import { hooks } from './cells.ts';

export type ReducerMutant = (typeof reducerMutants)[number]['name'];

/** Declares a test that must pass, and must fail when every `TestCell` has one of the mutants. */
export function testRule(title: string, mutants: readonly ReducerMutant[], body: () => void): void {
  test(title, body);
  for (const name of mutants)
    test(`the cell tests detect the injected bug ${name}`, (context) => {
      Object.assign(hooks, { mutants: new Set([name]) });
      context.after(() => Reflect.deleteProperty(hooks, 'mutants'));
      assert.throws(body, assert.AssertionError);
    });
}
