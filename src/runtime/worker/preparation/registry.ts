import { cachesStep } from './caches.ts';
import { checkpointStep } from './checkpoint.ts';
import { fileContentsStep } from './file-contents.ts';
import { fileListsStep } from './file-lists.ts';
import { inputsStep } from './inputs.ts';
import { installStep } from './install.ts';
import { itemFileStep } from './item-file.ts';
import { pinsStep } from './pins.ts';
import { publishStep } from './publish.ts';
import { shareCheckStep } from './share-check.ts';
import { sharePathsStep } from './share-paths.ts';
import { shareResultsStep } from './share-results.ts';
import { shareWritesStep } from './share-writes.ts';
import { spaceStep } from './space.ts';
import type { PreparationStep } from './step.ts';
import { typedNeedsStep } from './typed-needs.ts';
import { programsStep } from './programs.ts';

/**
 * All preparation steps, in the order in which they run.
 *
 * - `programsStep` is first, so that a node fetches nothing for a command that it declines.
 * - `fileListsStep` follows, because the next four steps work on its lists. Both always wait,
 *   so that no failure is reported before `InputGate.start` has returned.
 * - The steps up to `inputsStep` decide which files the module gets. They precede `pinsStep`,
 *   because the name of an image may depend on the item's file.
 * - `pinsStep` precedes the large transfers, because the leader may answer with a reusable result,
 *   which needs none of them.
 * - `spaceStep` precedes them too, so that a node fetches nothing large for an item that it declines.
 * - `cachesStep` follows `pinsStep`, because the pinned packages are part of a cache's scope.
 * - `shareCheckStep` follows all that takes long, so that it sees the shares as they are when the
 *   module starts. It may also discard the checkpoint that `checkpointStep` has fetched.
 * - `shareResultsStep` follows, so that nothing is renamed for an item that does not start.
 * - `shareWritesStep` is last, so that the others see its verdict, and the item that it has restored.
 *
 * The outcome passes through the steps' wrappers in reverse order. The check of the shares thus
 * decides whether the module has succeeded before any earlier step sees the outcome.
 */
export const preparationSteps: readonly PreparationStep[] = [
  programsStep,
  fileListsStep,
  publishStep,
  itemFileStep,
  sharePathsStep,
  inputsStep,
  pinsStep,
  spaceStep,
  fileContentsStep,
  checkpointStep,
  installStep,
  cachesStep,
  typedNeedsStep,
  shareCheckStep,
  shareResultsStep,
  shareWritesStep,
];
