/** The JSON form of what a run would execute and reuse. */
import * as z from 'zod';

const moduleSchema = z.strictObject({
  name: z.string().meta({ description: 'Display name of the module or item' }),
  module: z.string().meta({ description: 'Name of the module in the pipeline' }),
  action: z.enum(['run', 'reuse', 'skip', 'fail', 'unknown']).meta({
    description: '`unknown` until a dependency has run, or a node has resolved images or packages',
  }),
  reason: z.string(),
});

export const dryRunSchema = z
  .strictObject({ name: z.string(), modules: z.array(moduleSchema) })
  .meta({ id: 'DryRun' });

export type DryRunJson = z.infer<typeof dryRunSchema>;
export type DryRunModuleJson = z.infer<typeof moduleSchema>;

export const dryRunQuerySchema = z.object({
  resolve: z.enum(['true', 'false']).optional().meta({
    description: 'With `false`, the node does not resolve `packages`, and so answers at once',
  }),
});
