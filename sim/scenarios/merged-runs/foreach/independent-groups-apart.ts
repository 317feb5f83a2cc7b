/** Repeats `groups-apart` with independent rows and an effectful last stage. */
import type { Scenario } from '../../scenario.ts';
import { play, groupsApart } from './groups-apart.ts';

export const independentGroupsApart: Scenario = {
  ...groupsApart,
  name: 'independent-groups-apart',
  description: 'the same as `groups-apart`, with independent rows and an effectful last stage',
  play: (scene) => play(scene, true),
};
