/** Finds which facts about its run a Python function may read, for its cache key. */
import type { CacheHints } from '../../records/module.ts';

type Reads = CacheHints['reads'];

const EVERYTHING: Reads = ['params', 'index', 'name', 'list'];
/** Code that reads attributes without naming them, or that runs code from outside the bundle. */
const INDIRECT =
  /\b(?:getattr|attrgetter|vars|asdict|astuple|__dict__|getmembers|importlib|__import__|runpy)\b|(?<!\.)\b(?:eval|exec)\s*\(|\bsys\s*\.\s*path\b/;

/**
 * @param bundle The text of the bundle, if it is at hand.
 * @param list The file parameter that the module iterates over.
 * @param hasSource Whether the module has source files, from which it can import unseen code.
 */
export function pythonReads(
  bundle: string | undefined,
  list: string | undefined,
  hasSource: boolean,
): Reads {
  if (bundle === undefined || hasSource) return EVERYTHING;
  const code = Object.values((JSON.parse(bundle) as { files: object }).files).join('\n');
  if (INDIRECT.test(code)) return EVERYTHING;
  const mentioned: Readonly<Record<Reads[number], boolean>> = {
    params: /\bparams\b/.test(code),
    index: /item_index/i.test(code),
    name: /run_name|\.\s*module\b|SKEIN_MODULE/i.test(code),
    list: list !== undefined && code.includes(list),
  };
  return EVERYTHING.filter((what) => mentioned[what]);
}
