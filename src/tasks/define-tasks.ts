/** `defineTasks`, as it works in the program that submits the tasks. */
import { fileURLToPath } from 'node:url';
import { definitionMark } from '../pipeline/builder.ts';
import { taskBuilder } from './definition.ts';
import { pipelineOf } from './pipeline.ts';
import type { PipelineOptions, TaskBuilder } from './types.ts';
import type { DeclaredOn } from '../pipeline/exported-tasks.ts';

/**
 * Returns the function that defines the tasks of one file. Pass `import.meta.filename`, or in
 * CommonJS `__filename`. The options apply to each run of a task in this file.
 */
export function defineTasks(file: string, options: PipelineOptions = {}): TaskBuilder {
  if (typeof file !== 'string')
    throw new TypeError(
      'defineTasks needs the path of its file: import.meta.filename, or in CommonJS __filename',
    );
  const path = file.startsWith('file:') ? fileURLToPath(file) : file;
  const declared = { ofFile: options.on, ofTasks: new Map<string, unknown>() };
  return taskBuilder(path, options, (definition, task) => {
    if (definition.on !== undefined) declared.ofTasks.set(definition.name, definition.on);
    // Each task is also a `DefinedPipeline`, so every command that loads a pipeline file accepts it.
    Object.defineProperties(task, {
      [definitionMark]: { value: true },
      file: { value: path },
      definition: { get: () => pipelineOf(definition).definition },
      declaredOn: { value: declared satisfies DeclaredOn },
    });
  });
}
