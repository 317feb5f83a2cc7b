/** Agrees with the leader on the exact images and packages, and records them in the outcome. */
import { withoutLock } from '../../../core/cell/images/package-pins.ts';
import { usesPins } from '../../../core/cell/images/pins.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { Outcome } from '../../../core/cell/spec/types.ts';
import type { Flow } from '../../flow.ts';
import type { PinnedImages } from '../../pins/claim-images.ts';
import { withRemarks } from './remarks.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const pinsStep: PreparationStep = {
  applies: ({ execution }) => usesPins(execution.spec),

  *prepare(execution, { tools, found, onCancel }): Flow<StepResult> {
    const pinned = yield* tools.images.pin(execution, onCancel);
    if (pinned.type === 'ended') return pinned;
    found.pinned = pinned;
    return {
      execution,
      wrap: (next) => ({ ...next, done: (outcome) => next.done(withPins(outcome, pinned)) }),
    };
  },
};

function withPins(outcome: Outcome, pinned: PinnedImages): Outcome {
  const warnings = pinned.warnings.map((warning) => sentence('warning', { warning }));
  return {
    ...withRemarks(outcome, pinned.remarks, warnings),
    ...(outcome.ok && { images: pinned.images.map(withoutLock) }),
  };
}
