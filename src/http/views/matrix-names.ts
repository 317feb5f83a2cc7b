/** Shows `matrix.KEY` where a pipeline's author wrote it, although it compiles to `item.KEY`. */
import { renamedTemplate, type Rename } from '../../pipeline/expressions/renaming.ts';
import type { ModuleDefinitionJson } from './specs.ts';

/**
 * A spec does not record which name was written, so this looks it up in the pipeline file. A key
 * that the file reads under both names keeps `item`, which is valid in either place.
 */
export function withMatrixNames(
  definition: ModuleDefinitionJson,
  pipelineText: string,
): ModuleDefinitionJson {
  const references = new Set(pipelineText.match(/\b(?:matrix|item)\.[\w-]+/g));
  const rename: Rename = (context, [key = '']) => {
    const isMatrixKey = references.has(`matrix.${key}`) && !references.has(`item.${key}`);
    return context === 'item' && isMatrixKey ? { text: 'matrix', parts: 0 } : undefined;
  };
  const restore = (template: string): string => {
    try {
      return renamedTemplate(template, rename);
    } catch {
      // A command may contain a literal `${{` that begins no expression.
      return template;
    }
  };
  const { written, workingDirectory, services, variables } = definition;
  return {
    ...definition,
    ...(written !== undefined && { written: restore(written) }),
    ...(workingDirectory !== undefined && { workingDirectory: restore(workingDirectory) }),
    ...(services && {
      services: services.map((service) => ({ ...service, command: restore(service.command) })),
    }),
    variables: variables.map((variable) => ({ ...variable, written: restore(variable.written) })),
  };
}
