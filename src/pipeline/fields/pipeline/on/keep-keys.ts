/** Reads `on.keep-keys`, which says how long a trigger remembers the keys that its callers give. */
import {
  KEEP_KEYS_MS_MAX,
  KEEP_KEYS_MS_MIN,
} from '../../../../records/automation/trigger-limits.ts';
import type { Json } from '../../../../records/json.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';

export interface KeepKeysSettings {
  readonly keepKeysMs?: number;
}

export const keepKeysKind = defineTriggerKind<KeepKeysSettings>({
  keys: {
    'keep-keys': {
      type: types.duration,
      description:
        "How long a caller's own [key](docs/reference/tasks.md#keys) or a webhook delivery's ID starts no second run, even after the first run has expired. The default is `7d`, and the range is `1m` to `400d`.",
    },
  },
  read(on): KeepKeysSettings {
    const keepKeysMs = on.duration('keep-keys', { min: KEEP_KEYS_MS_MIN, max: KEEP_KEYS_MS_MAX });
    return keepKeysMs === undefined ? {} : { keepKeysMs };
  },
  toJson: ({ keepKeysMs }): Record<string, Json> =>
    keepKeysMs === undefined ? {} : { 'keep-keys': `${keepKeysMs}ms` },
});
