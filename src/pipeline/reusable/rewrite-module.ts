import type { Rename } from '../expressions/renaming.ts';
import { moduleFields } from '../fields/module/registry.ts';
import type { PipelineModule } from '../model.ts';

/**
 * Renames the references in a module's expressions. `inputs`, lists and `requires` are not plain
 * templates, so `expand.ts` rewrites those itself.
 */
export function rewrittenModule(module: PipelineModule, rename: Rename): PipelineModule {
  const rewritten = { ...module };
  for (const field of moduleFields) Object.assign(rewritten, field.rewrite?.(module, rename));
  return rewritten;
}
