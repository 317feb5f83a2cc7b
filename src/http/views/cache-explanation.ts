/** The JSON form of why a module did or did not reuse a cached result. */
import * as z from 'zod';
import { cachePartKinds } from '../../core/cell/cache/parts.ts';
import { cacheVerdicts } from '../../core/plan/explain/cache.ts';
import { count } from './common.ts';

const changeSchema = z.strictObject({
  kind: z.enum([...cachePartKinds, 'platform']),
  name: z.string().meta({ description: 'The variable, parameter, input or dependency, or empty' }),
  text: z.string(),
  files: z
    .array(
      z.strictObject({
        path: z.string(),
        change: z.enum(['added', 'changed', 'removed']),
        modes: z.strictObject({ before: z.string(), after: z.string() }).exactOptional(),
      }),
    )
    .exactOptional()
    .meta({ description: 'The first changed files of a directory; absent if unknown' }),
  moreFiles: count.exactOptional().meta({ description: 'Number of changed files not listed' }),
});

export const cacheExplanationSchema = z
  .strictObject({
    code: z.enum(cacheVerdicts),
    text: z.string(),
    run: z
      .string()
      .exactOptional()
      .meta({ description: 'Short ID of the run whose result was reused or compared' }),
    changes: z.array(changeSchema).meta({ description: 'What differs from that result' }),
  })
  .meta({
    id: 'CacheExplanation',
    description: 'Why the module did or did not reuse a cached result',
  });
