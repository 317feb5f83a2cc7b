/** All cases of the part `soak`, in the order in which they run. */
import { lanProblem } from '../../sim/hosts/lan.ts';
import { cases as hostCases } from '../hosts/cases/index.ts';
import { play } from '../hosts/support/world.ts';
import { backlogCase } from './backlog.ts';
import { libraryCases } from './library.ts';
import { ownPipelineCase } from './own-pipeline.ts';
import type { SoakCase } from './soak-case.ts';
import { sweepCases } from './sweeps.ts';

const longHostCases = hostCases
  .filter(({ long }) => long === true)
  .map((one): SoakCase => ({
    name: one.name,
    what: one.what,
    impossible: () => lanProblem() || (one.impossible?.() ?? false),
    body: () => play(one),
  }));

export const soakCases: readonly SoakCase[] = [
  ...longHostCases,
  ...sweepCases,
  ...libraryCases,
  backlogCase,
  ownPipelineCase,
];
