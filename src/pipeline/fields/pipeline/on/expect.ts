/** Reads `on.expect`, which says how often a trigger must succeed. */
import { EXPECT_MAX_MS, EXPECT_MIN_MS } from '../../../../records/automation/trigger-problems.ts';
import type { Json } from '../../../../records/json.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';

export interface ExpectSettings {
  readonly expectMs?: number;
}

export const expectKind = defineTriggerKind<ExpectSettings>({
  keys: {
    expect: {
      type: types.duration,
      description:
        'The longest time without a successful run, such as `26h`. After it, the trigger is [reported as overdue](docs/reference/cli/status.md#trigger-problems). The minimum is `1m`.',
      reference: [
        '`expect` notices a trigger that has stopped working for any reason, including a sender that has stopped sending and runs that keep being cancelled.',
        'Allow for the interval plus the duration of a run. The period starts at the end of the last successful run, or when `expect` was added, or when the trigger was last resumed or dismissed. It works with every kind of trigger. A [followed repository](docs/reference/cli/trigger.md#skein-trigger-add) takes it as `--expect 26h`, so that no commit can turn it off, and counts a success of any branch, tag or pull request.',
      ],
    },
  },
  read(on): ExpectSettings {
    const expectMs = on.duration('expect', { min: EXPECT_MIN_MS, max: EXPECT_MAX_MS });
    return expectMs === undefined ? {} : { expectMs };
  },
  toJson: ({ expectMs }): Record<string, Json> =>
    expectMs === undefined ? {} : { expect: `${expectMs}ms` },
});
