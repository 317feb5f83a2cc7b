/** Records the local paths of a run's file parameters, so that `--resume` can read them again. */
import type { Json, RunSpec } from '../../../core/cell/spec/types.ts';
import { own } from '../../../core/lib/own.ts';
import type { Pipeline } from '../../model.ts';
import { isFileType, readGivenFiles } from '../../params/given-files.ts';
import { ENV_VALUE_LENGTH_MAX } from '../../../records/limits.ts';

/** The paths are stored as the user wrote them. See `paths` in `records/run.ts`. */
export function withParamPaths(
  spec: RunSpec,
  { params }: Pick<Pipeline, 'params'>,
  given: Readonly<Record<string, Json>>,
): RunSpec {
  const paths = Object.entries(params).flatMap(([name, { type }]): [string, string][] => {
    if (!isFileType(type) || own(spec.params, name) == null) return [];
    const value = own(given, name) ?? null;
    if (value === null) return [[name, '']];
    const files = readGivenFiles(value, type);
    if (files?.from !== 'paths' || files.paths.some((path) => path.includes('\n'))) return [];
    const text = files.paths.join('\n');
    return text.length > ENV_VALUE_LENGTH_MAX ? [] : [[name, text]];
  });
  return paths.length === 0 ? spec : { ...spec, paths: Object.fromEntries(paths) };
}
