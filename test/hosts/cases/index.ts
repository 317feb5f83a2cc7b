/** All cases, in the order in which they are played. */
import type { HostCase } from '../support/world.ts';
import { clientCases } from './clients.ts';
import { effectCases } from './effects.ts';
import { elasticCases } from './elastic.ts';
import { exampleCases } from './examples.ts';
import { machineCases } from './machines.ts';
import { networkCases } from './network.ts';
import { partCases } from './parts.ts';
import { pathCases } from './paths.ts';
import { placeCases } from './places.ts';
import { remoteCases } from './remote.ts';
import { transferCases } from './transfers.ts';

export const cases: readonly HostCase[] = [
  ...networkCases,
  ...effectCases,
  ...placeCases,
  ...machineCases,
  ...partCases,
  ...exampleCases,
  ...elasticCases,
  ...remoteCases,
  ...pathCases,
  ...transferCases,
  ...clientCases,
];
