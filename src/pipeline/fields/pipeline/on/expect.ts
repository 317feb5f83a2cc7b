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
        'The longest time without a successful run, such as `26h`. After it, the trigger is [reported as overdue](docs/reference/trigger-problems.md). The minimum is `1m`.',
      reference: 'src/pipeline/fields/pipeline/on/expect.md',
    },
  },
  read(on): ExpectSettings {
    const expectMs = on.duration('expect', { min: EXPECT_MIN_MS, max: EXPECT_MAX_MS });
    return expectMs === undefined ? {} : { expectMs };
  },
  toJson: ({ expectMs }): Record<string, Json> =>
    expectMs === undefined ? {} : { expect: `${expectMs}ms` },
});
