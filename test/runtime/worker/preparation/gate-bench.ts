/** An input gate on a simulated node, with an executor that only records what it is given. */
import type { TestContext } from 'node:test';
import { ownFailure } from '../../../../src/core/cell/rules/executions/outcome.ts';
import type { FilesRef, Outcome } from '../../../../src/core/cell/spec/types.ts';
import type { Execution, Executor } from '../../../../src/ports/executor.ts';
import type { Caches } from '../../../../src/runtime/caches/caches.ts';
import type { ClaimImages } from '../../../../src/runtime/pins/claim-images.ts';
import type { ClaimFiles } from '../../../../src/runtime/worker/claim-files.ts';
import { InputGate } from '../../../../src/runtime/worker/input-gate.ts';
import type { PreparationStep } from '../../../../src/runtime/worker/preparation/step.ts';
import { Lab } from '../../blobs/blob-lab.ts';

export const success: Outcome = { ...ownFailure('', ''), ok: true, error: null };

export const noFiles: ClaimFiles = {
  inputs: [],
  inputHolders: [],
  item: null,
  gathered: new Set(),
  listed: [],
  checkpoint: null,
};

interface GateSetup {
  /** @default the registry */
  readonly steps?: readonly PreparationStep[];
  readonly caches?: Partial<Caches>;
  readonly images?: Partial<ClaimImages>;
  readonly mayBegin?: () => boolean;
}

export function gateBench(t: TestContext, setup: GateSetup = {}) {
  const { steps, caches = {}, images = {}, mayBegin = () => true } = setup;
  const lab = new Lab('gate', 1);
  const node = lab.cluster.nodes[0]!;
  const { process, runtime } = node.incarnation!;
  const { context, blobs } = runtime;
  const gate = new InputGate(
    context,
    blobs,
    caches as Caches,
    images as ClaimImages,
    undefined,
    steps,
  );
  const started: Parameters<Executor['start']>[] = [];
  const outcomes: Outcome[] = [];
  const checkpoints: FilesRef[] = [];
  t.mock.method(context.ports.executor, 'start', (...call: Parameters<Executor['start']>) => {
    started.push(call);
  });
  return {
    lab,
    node,
    gate,
    started,
    outcomes,
    checkpoints,
    /** Returns without running the event loop. */
    start: (execution: Execution, given: ClaimFiles = noFiles): void => {
      process.run(() =>
        gate.start(execution, given, {
          mayBegin,
          done: (outcome) => void outcomes.push(outcome),
          kept: (checkpoint) => void checkpoints.push(checkpoint),
        }),
      );
    },
    cancel: ({ fence }: Execution): void => {
      process.run(() => gate.cancel(fence, 'now', 'MODULE_CANCELLED'));
      lab.run(10);
    },
    /** Ends the execution that has started. */
    finish: (outcome: Outcome = success): void => {
      process.run(() => started[0]![1](outcome));
      lab.run(10);
    },
  };
}
