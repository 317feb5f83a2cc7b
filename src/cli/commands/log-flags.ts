/** The options of `skein log recover`. */
import type { FlagsOf } from '../flags.ts';

export const recoverOptions = {
  '--yes': 'Skip the confirmation; required without a terminal',
  '--force':
    'Recover even if other nodes may have copies; the node becomes a separate cluster and its runs get new IDs',
};

export type RecoverFlags = FlagsOf<typeof recoverOptions>;
