/** The response that lists the artifacts of a run, one page of modules at a time. */
import * as z from 'zod';
import type { ModuleView } from '../../runtime/api.ts';
import { count } from './common.ts';
import { filesRef } from './runs.ts';

const PAGE_MODULES = 100;

export const artifactsQuerySchema = z.strictObject({
  module: z.string().exactOptional().meta({
    description: 'Returns the page that contains this module. The default is the first page',
  }),
});

const neighbour = (page: string): z.ZodNullable<z.ZodString> =>
  z
    .string()
    .nullable()
    .meta({ description: `The first module of the ${page} page, or null if there is none` });

export const runArtifactsSchema = z
  .strictObject({
    count: count.meta({ description: 'The number of modules with artifacts, on all pages' }),
    files: count.meta({ description: 'The number of files on all pages' }),
    size: count.meta({ description: 'The size of the files on all pages, in bytes' }),
    offset: count.meta({ description: 'The number of modules on earlier pages' }),
    previous: neighbour('previous'),
    next: neighbour('next'),
    modules: z
      .array(z.strictObject({ name: z.string(), files: z.record(z.string(), filesRef) }))
      .meta({ description: `At most ${PAGE_MODULES} modules` }),
  })
  .meta({ id: 'RunArtifacts' });

export type RunArtifactsJson = z.infer<typeof runArtifactsSchema>;

/** @param wanted A module on the page to return. If it has no artifacts, that is the first page. */
export function presentArtifacts(
  all: readonly Pick<ModuleView, 'name' | 'files' | 'items'>[],
  wanted: string | undefined,
): RunArtifactsJson {
  // A `foreach` module would repeat the artifacts of its items.
  const modules = all.filter(({ files, items }) => items === null && Object.keys(files).length > 0);
  const refs = modules.flatMap(({ files }) => Object.values(files));
  const index = modules.findIndex(({ name }) => name === wanted);
  const offset = index === -1 ? 0 : index - (index % PAGE_MODULES);
  return {
    count: modules.length,
    files: refs.reduce((sum, ref) => sum + (ref.kind === 'tree' ? ref.count : 1), 0),
    size: refs.reduce((sum, { size }) => sum + size, 0),
    offset,
    previous: modules[offset - PAGE_MODULES]?.name ?? null,
    next: modules[offset + PAGE_MODULES]?.name ?? null,
    modules: modules
      .slice(offset, offset + PAGE_MODULES)
      .map(({ name, files }) => ({ name, files: { ...files } })),
  };
}
