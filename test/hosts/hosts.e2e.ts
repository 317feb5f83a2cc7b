/** Runs the built program on separate hosts (network namespaces). Cases marked `long` are in the part `soak`. */
import test from 'node:test';
import { lanProblem } from '../../sim/hosts/lan.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import { cases } from './cases/index.ts';
import { play } from './support/world.ts';

const skip = lanProblem();

for (const one of cases.filter(({ long }) => long !== true)) {
  test(
    `${one.name}: ${one.what}`,
    { skip: skip === false ? (one.impossible?.() ?? false) : skip, timeout: TEST_MS_MAX },
    () => play(one),
  );
}
