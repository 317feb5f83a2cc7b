/** Formats the parameters of a run for people. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { jsonText } from '../../lib/json-text.ts';
import { formatCount } from '../../text/count.ts';
import { fitWidth } from '../../text/phrase.ts';
import { filesOfParam } from './files/files.ts';
import { declaredParams } from './files/source.ts';
import type { Json, RunSpec } from './types.ts';
import { shareFilesText } from './shares/share-files.ts';

/** Length of the parameter summary in a list of runs. */
const SUMMARY_LENGTH_MAX = 200;
/** Length of one value in the summary, so that a long value does not hide the others. */
const VALUE_LENGTH_MAX = 60;

type Params = Readonly<Record<string, Json>>;

/** Returns a parameter's value as text. A file is shown by name, and a directory by its file count. */
export function paramText(params: Params, name: string): string {
  const files = filesOfParam(params, name);
  if (files?.share !== undefined) return shareFilesText(files.share);
  if (files?.kind === 'tree') return `(${formatCount(files.count, 'file')})`;
  if (files !== undefined) return files.name;
  const value = params[name] ?? null;
  return typeof value === 'string' ? value : jsonText(value);
}

/** Returns a run's declared parameters, with numbers as the user wrote them. */
export function shownParams({ params, origin }: Pick<RunSpec, 'params' | 'origin'>): Params {
  return { ...declaredParams(params), ...origin?.written };
}

const summaries = new WeakMap<Params, string>();

/** Returns the parameters on one short line, such as `quality=high, clips=(3 files)`. */
export function paramSummary(spec: Pick<RunSpec, 'params' | 'origin'>): string {
  return getOrCreate(summaries, spec.params, () => {
    const given = shownParams(spec);
    return summaryOf(given, Object.keys(given).sort());
  });
}

function summaryOf(given: Params, names: readonly string[]): string {
  const pairs = names.map(
    (name) => `${name}=${fitWidth(paramText(given, name), VALUE_LENGTH_MAX)}`,
  );
  return fitWidth(pairs.join(', '), SUMMARY_LENGTH_MAX);
}
