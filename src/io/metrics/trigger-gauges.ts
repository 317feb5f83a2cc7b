/** Derives the gauges of triggers. The cluster's limit on triggers bounds the number of series. */
import type { TriggerSummary } from '../../runtime/api.ts';

export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

export interface GaugeValues {
  readonly name: string;
  readonly help: string;
  readonly labelNames: string[];
  readonly samples: readonly Sample[];
}

export function triggerGauges(triggers: readonly TriggerSummary[]): GaugeValues[] {
  const gauge = (
    name: string,
    help: string,
    valueOf: (trigger: TriggerSummary) => number | undefined,
  ): GaugeValues => ({
    name,
    help,
    labelNames: ['trigger'],
    samples: triggers.flatMap((trigger): Sample[] => {
      const value = valueOf(trigger);
      return value === undefined ? [] : [[{ trigger: trigger.name }, value]];
    }),
  });
  return [
    gauge(
      'skein_trigger_last_success_timestamp_seconds',
      'When a run of the trigger last succeeded, in Unix seconds, or 0 if none has',
      ({ succeededAt = 0 }) => succeededAt / 1000,
    ),
    gauge(
      'skein_trigger_expect_seconds',
      'Longest time that the trigger may go without a success, if it has `expect`',
      ({ on }) => on.expectMs && on.expectMs / 1000,
    ),
    gauge('skein_trigger_paused', 'Whether the trigger is paused', ({ paused }) =>
      Number(paused !== null),
    ),
    {
      name: 'skein_trigger_problem',
      help: 'Set to 1 for each current problem of a trigger',
      labelNames: ['trigger', 'code'],
      samples: triggers.flatMap(({ name, problems = [] }) =>
        problems.map(({ code }): Sample => [{ trigger: name, code }, 1]),
      ),
    },
  ];
}
