/** Makes the pinned images and packages available here, and protects the packages from eviction. */
import { usesPins } from '../../../core/cell/images/pins.ts';
import type { Flow } from '../../flow.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const installStep: PreparationStep = {
  applies: ({ execution }) => usesPins(execution.spec),

  *prepare(execution, { tools, found, hold }): Flow<StepResult> {
    const local = yield* tools.images.fetch(execution, found.pinned!, hold);
    if (local.type === 'ended') return local;
    return { execution: { ...execution, ...local.fields } };
  },
};
