import { cachesHook } from './caches.ts';
import { checkpointHook } from './checkpoint.ts';
import { fixedPathHook } from './fixed-path.ts';
import type { HookFactory } from './hook.ts';
import { inputsHook } from './inputs.ts';
import { installsHook } from './installs.ts';
import { outputsHook } from './outputs.ts';
import { packagesHook } from './packages.ts';
import { programHook } from './program.ts';
import { sourceHook } from './source.ts';
import { tempHook } from './temp.ts';
import { sharedEnvironmentHook } from './shared-environment.ts';

/**
 * All hooks, in the order in which they are called.
 *
 * A hook that writes to the working directory belongs after `cachesHook`, which resets that
 * directory if an archive is damaged. `outputsHook` moves files away, so it comes last.
 */
export const hookFactories: readonly HookFactory[] = [
  tempHook,
  inputsHook,
  sourceHook,
  cachesHook,
  checkpointHook,
  packagesHook,
  sharedEnvironmentHook,
  installsHook,
  programHook,
  fixedPathHook,
  outputsHook,
];
