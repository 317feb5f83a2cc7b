/** Repeats `rows-apart` with independent rows and an effectful last stage. */
import type { Scenario } from '../../scenario.ts';
import { play, rowsApart } from './rows-apart.ts';

export const independentRowsApart: Scenario = {
  ...rowsApart,
  name: 'independent-rows-apart',
  description: 'the same as `rows-apart`, with independent rows and an effectful last stage',
  play: (scene) => play(scene, true),
};
