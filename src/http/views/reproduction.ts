/** Describes what a module's node gave it, for `skein debug`. */
import * as z from 'zod';
import type { Execution } from '../../ports/executor.ts';

export const reproductionSchema = z
  .strictObject({
    platform: z.string().meta({
      description: "The module's node, such as `linux/x64`. Empty if that node is offline",
    }),
    execution: z
      .custom<Omit<Execution, 'bundle'>>(() => true)
      .meta({
        description: 'The definition, values and input files, in a form for `skein debug` only',
      }),
  })
  .meta({ id: 'Reproduction' });
