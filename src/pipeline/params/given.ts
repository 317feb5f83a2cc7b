/** Records which parameters of a run were given, so that a repeat can evaluate the other defaults. */
import { filesOfParam } from '../../core/cell/spec/files/files.ts';
import { declaredParams } from '../../core/cell/spec/files/source.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { own } from '../../core/lib/own.ts';
import { isGiven, type Params } from './spec.ts';

/** The CID of each file parameter that had its default. */
export type DefaultFiles = Readonly<Record<string, string>>;

/** Returns the names of the given values. They are sorted, so the order of options is irrelevant. */
export function givenNames(values: Params, defaultFiles?: DefaultFiles): string[] {
  return Object.keys(explicitParams(values, defaultFiles))
    .filter((name) => isGiven(values, name))
    .toSorted();
}

export function withGiven(spec: RunSpec, values: Params, defaultFiles?: DefaultFiles): RunSpec {
  if (Object.keys(declaredParams(spec.params)).length === 0) return spec;
  return { ...spec, given: givenNames(values, defaultFiles) };
}

/**
 * Returns the values that a repeat of a run keeps. Files are always kept, because their default is a
 * path on the submitter's host.
 */
export function keptParams(values: Params, given: readonly string[]): Params {
  return Object.fromEntries(
    Object.entries(values).filter(
      ([name]) => given.includes(name) || filesOfParam(values, name) !== undefined,
    ),
  );
}

export function defaultFilesOf({ params, given }: RunSpec): DefaultFiles | undefined {
  const files = Object.keys(declaredParams(params)).flatMap((name) => {
    const ref = given?.includes(name) === false ? filesOfParam(params, name) : undefined;
    return ref === undefined ? [] : [[name, ref.cid] as const];
  });
  return files.length === 0 ? undefined : Object.fromEntries(files);
}

/** Drops the files that a repeat passes only in place of their default. */
export function explicitParams(values: Params, defaultFiles: DefaultFiles | undefined): Params {
  return Object.fromEntries(
    Object.entries(values).filter(([name, value]) => {
      const cid = own(defaultFiles, name);
      return cid === undefined || cid !== (value as { readonly cid?: unknown } | null)?.cid;
    }),
  );
}
