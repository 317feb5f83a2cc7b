/**
 * Finds which facts about its run a Python function mentions. `list` decides whether an item is
 * given the parameter that it iterates over. The others matter only to cache keys of level 5.
 */
import type { CacheHints } from '../../records/module.ts';

type Reads = CacheHints['reads'];

const EVERYTHING: Reads = ['params', 'index', 'name', 'list'];
/** Code that reads attributes without naming them, or that runs code from outside the bundle. */
const INDIRECT =
  /\b(?:getattr|attrgetter|vars|asdict|astuple|__dict__|getmembers|importlib|__import__|runpy)\b|(?<!\.)\b(?:eval|exec)\s*\(|\bsys\s*\.\s*path\b/;

/**
 * @param bundle The text of the bundle, if it is at hand.
 * @param list The file parameter that the module iterates over.
 * @param sources The text of the Python files in the module's `source`, if it has one.
 */
export function pythonReads(
  bundle: string | undefined,
  list: string | undefined,
  sources: readonly string[] | undefined,
): Reads {
  if (bundle === undefined) return EVERYTHING;
  const code = Object.values((JSON.parse(bundle) as { files: object }).files).join('\n');
  if (sources !== undefined)
    return list === undefined || [code, ...sources].some((text) => mayReadParam(text, list))
      ? EVERYTHING
      : EVERYTHING.filter((what) => what !== 'list');
  if (INDIRECT.test(code)) return EVERYTHING;
  const mentioned: Readonly<Record<Reads[number], boolean>> = {
    params: /\bparams\b/.test(code),
    index: /item_index/i.test(code),
    name: /run_name|\.\s*module\b|SKEIN_MODULE/i.test(code),
    list: list !== undefined && code.includes(list),
  };
  return EVERYTHING.filter((what) => mentioned[what]);
}

/** Matches a use of the parameters other than by a literal key. */
const ANY_PARAM = /\.\s*params\b(?!\s*(?:\[|\.get\()\s*["'][\w-]+["']\s*[\]),])|["']params["']/;

function mayReadParam(code: string, name: string): boolean {
  return ANY_PARAM.test(code) || code.includes(`"${name}"`) || code.includes(`'${name}'`);
}
