import * as types from '../value-types.ts';
import { defineField } from './field.ts';

export interface Effectful {
  /** Whether the module has side effects, and so must never run on two nodes at once. */
  readonly effectful: boolean;
}

export const effectfulField = defineField({
  keys: {
    effectful: {
      type: types.boolean,
      description:
        'Marks a module with side effects, such as a deployment. Within one run, it never runs on two nodes at once, even during a partition, unless a node that was confirmed as off is running.',
      reference: [
        '[The guide](docs/guides/retries.md#protect-side-effects) has an example. The module is stopped on the old node before it starts on a new one, which adds a few seconds to a failover.',
        'This is not exactly-once execution: a module that was interrupted runs again from the start. Two variables help the service that you call to handle that:',
        [
          '| Variable | Use |',
          '|---|---|',
          '| `SKEIN_IDEMPOTENCY_KEY` | Pass it to a service that deduplicates requests. It is the same for every execution of this module for this request, even after a takeover or in a [duplicate run](docs/behaviour/partitions.md#what-cannot-be-guaranteed). |',
          '| `SKEIN_FENCE` | A fencing token that increases with each execution. Use it with a store that rejects writes with a lower token. |',
        ].join('\n'),
        'A [rerun or resume](docs/reference/cli/runs.md#skein-runs-rerun) is a new request, so its modules get new values of `SKEIN_IDEMPOTENCY_KEY`.',
        'Set `fail-fast: false` on an effectful `foreach` or matrix: by default one failed item cancels the running ones, whose effects may already have happened, and a rerun or resume runs them again. Only the command line warns of that.',
      ],
      default: '`false`',
    },
  },
  read: (fields): Effectful => ({ effectful: fields.flag('effectful') ?? false }),
  compile: ({ effectful }) => ({ effectful }),
  toJson: ({ effectful }) => ({ effectful }),
});
