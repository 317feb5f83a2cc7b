/**
 * Reads the raw parameters of a run from `-p name=value` and `--params-file`. The pipeline
 * validates them later.
 */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Json } from '../core/cell/spec/types.ts';
import { SkeinError } from '../errors.ts';
import type { CliIo } from './io.ts';
import { PARAMS_FILE_BYTES_MAX } from './limits.ts';
import { readAll, textOf } from './read-text.ts';
import type { FlagsOf } from './flags.ts';
import type { compileOptions } from './options.ts';

export type ParamFlags = FlagsOf<typeof compileOptions>;

/**
 * Returns the given parameters. `-p` overrides the values in `--params-file`.
 * @throws SkeinError PARAM_INVALID
 */
export async function givenParams(
  flags: ParamFlags,
  io: Pick<CliIo, 'cwd' | 'stdin'>,
): Promise<Record<string, Json>> {
  const fromFile = flags.paramsFile === undefined ? {} : await readParamsFile(flags.paramsFile, io);
  const single = new Map<string, Set<string>>();
  for (const [name, value] of (flags.param ?? []).map(splitParam))
    single.set(name, (single.get(name) ?? new Set()).add(value));
  // A repeated parameter becomes a list. The pipeline later rejects it unless it declares a list.
  const given = Array.from(single, ([name, values]): [string, Json] => {
    const [first = '', ...more] = values;
    return [name, more.length === 0 ? first : [first, ...more]];
  });
  return { ...fromFile, ...Object.fromEntries(given) };
}

function splitParam(text: string): [string, string] {
  const equals = text.indexOf('=');
  if (text.includes('\ufffd'))
    throw new SkeinError(
      'PARAM_INVALID',
      `-p ${JSON.stringify(text.slice(0, 80))} is not valid UTF-8`,
      { hint: 'Save the value in a UTF-8 file and pass it with --params-file.' },
    );
  if (equals > 0) return [text.slice(0, equals), text.slice(equals + 1)];
  throw new SkeinError(
    'PARAM_INVALID',
    `-p ${JSON.stringify(text.slice(0, 80))} is not of the form name=value`,
  );
}

async function readParamsFile(
  file: string,
  { cwd, stdin }: Pick<CliIo, 'cwd' | 'stdin'>,
): Promise<Record<string, Json>> {
  const { readParamsText, unusable } = await import('../pipeline/text/params-text.ts');
  const bytes =
    file === '-'
      ? await readAll(stdin)
      : await readFile(resolve(cwd, file)).catch((cause: Error) =>
          Promise.reject(unusable(file, cause.message, cause)),
        );
  if (bytes.byteLength > PARAMS_FILE_BYTES_MAX)
    throw unusable(file, `it is larger than ${PARAMS_FILE_BYTES_MAX} bytes`);
  const text = textOf(bytes, file, 'PARAM_INVALID');
  return readParamsText(text, file);
}
