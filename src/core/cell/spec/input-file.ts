/** Gives a deployed task an input that is too large for a parameter, as `submit` compiles one. */
import type { InputFile } from '../../../records/automation/job-settings.ts';
import type { Cid } from '../../lib/ids.ts';
import { filesOf, filesOfParam } from './files/files.ts';
import { submittedTaskOf } from './submitted-task.ts';
import { INPUT_FILE, isTaskModule } from './task-modules.ts';
import type { FilesRef, ModuleSpec, RunSpec } from './types.ts';

/** @param spec The run of a task whose input is a text parameter. */
export function withInputFile(spec: RunSpec, { cid, size }: InputFile): RunSpec {
  const input = { kind: 'file', cid: cid as Cid, size, name: 'input.txt', count: 1 } as const;
  return {
    ...spec,
    params: { ...spec.params, input },
    given: ['input'],
    modules: spec.modules.map(readingFile),
    hasInputFile: true,
  };
}

/** Returns the file with the input of a job, if that was too large for a parameter. */
export function largeInputOf(spec: RunSpec): FilesRef | undefined {
  return submittedTaskOf(spec) && filesOfParam(spec.params, 'input');
}

/** Returns a run from which `withInputFile` makes this one. */
export function withoutInputFile({ hasInputFile: _removed, ...spec }: RunSpec): RunSpec {
  const modules = spec.modules.map((module) => {
    const files = filesOf(module);
    return isTaskModule(module)
      ? { ...module, files: { ...files, inputs: files.inputs.slice(1) } }
      : module;
  });
  return { ...spec, params: { ...spec.params, input: '' }, modules };
}

/** Returns a version of a trigger in the form that this job would have with it. */
export function inFormOf(job: RunSpec, code: RunSpec): RunSpec {
  return job.hasInputFile === true ? { ...code, modules: code.modules.map(readingFile) } : code;
}

function readingFile(module: ModuleSpec): ModuleSpec {
  if (!isTaskModule(module)) return module;
  // A strict cache has a text input in this variable.
  const { [INPUT_FILE]: _text, ...env } = module.env;
  const files = filesOf(module);
  const inputs = [{ variable: INPUT_FILE, param: 'input' }, ...files.inputs];
  return { ...module, env, files: { ...files, inputs } };
}
