/** What Skein itself can do, where not every version can. Nodes offer it as tools, and so nobody else is given such a module. */

/** Files beside a pipeline are put into the work folder (`source.ts`). */
export const SOURCE_TOOL = 'skein:source';

/** The words of level 3 that say how a module is executed (`versioned-fields.ts`). */
export const LEVEL_3_TOOL = 'skein:level-3';

/** As nodes offer it. Without a version: a result that is there already stands for one of any version (`cache`). */
export const ownTools: Readonly<Record<string, string>> = { [SOURCE_TOOL]: '', [LEVEL_3_TOOL]: '' };

/** No program has such a name. */
export function isOwnTool(name: string): boolean {
  return Object.hasOwn(ownTools, name);
}
