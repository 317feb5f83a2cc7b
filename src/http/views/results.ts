/** The response schema for the results of a run. */
import * as z from 'zod';
import { values } from './common.ts';
import { modulePhase, valuesUnavailable, valuesJson } from './runs.ts';

export const runResultsSchema = z
  .strictObject({
    runId: z.string(),
    itemKeys: z
      .array(z.string())
      .readonly()
      .meta({ description: 'The keys of `item` in all rows, in the order of the pipeline' }),
    rows: z
      .array(
        z.strictObject({
          module: z.string(),
          name: z.string().meta({ description: 'For an item, its name such as `train[3]`' }),
          title: z.string().exactOptional().meta({
            description: 'The name under which an item is shown, such as `train (0.1, 8)`',
          }),
          phase: modulePhase,
          durationMs: z.number(),
          item: values.meta({
            description:
              'The combination of a matrix. Any other item is under the key `item`. Empty if the module has no items',
          }),
          values,
          itemJson: z.string().exactOptional().meta({
            description:
              '`item` as JSON text, if it has lost a float such as 1.0, a large integer, a null or the order of keys',
          }),
          valuesJson,
          valuesDropped: z.boolean().meta({
            description:
              'Whether the values are missing, because they were not kept or are unavailable',
          }),
          valuesUnavailable,
        }),
      )
      .readonly(),
  })
  .meta({ id: 'RunResults' });

export type RunResultsJson = z.infer<typeof runResultsSchema>;
