/**
 * Finds and loads the reusable pipelines that modules name with `uses: ./other.yaml`, before
 * validation starts.
 */
import path from 'node:path';
import { isReusablePath } from '../fields/module/action/action.ts';
import type { CommonSource } from '../fields/pipeline/field.ts';
import { modulesIn } from '../fields/pipeline/modules.ts';
import type { Pipeline } from '../model.ts';
import { entryOf, type InputMap, type InputNode } from '../text/input.ts';
import { quote, type Problems, type Span } from '../text/problems.ts';
import { suggestFile } from './suggest-file.ts';
import { stat } from '../disk.ts';

/** The reusable pipelines, by their path as written in `uses`. */
export type ReusablePipelines = ReadonlyMap<string, Pipeline>;

export const NO_REUSABLE_PIPELINES: ReusablePipelines = new Map();

export interface ReusableLocation {
  /** The source files of the outermost pipeline, if this one is itself a reusable pipeline. */
  readonly common?: CommonSource | undefined;
  /**
   * The directory of the pipeline file, or null if only its text is available. In that case,
   * validation refuses any `uses` that names a file.
   */
  readonly directory: string | null;
  /**
   * The chain of including files as absolute paths, ending with the current file. It is used to
   * detect cycles.
   */
  readonly within: readonly string[];
}

/**
 * Loads the reusable pipelines and reports missing files and cycles.
 * @param read Loads the pipeline at an absolute path.
 */
export async function loadReusablePipelines(
  root: InputNode | undefined,
  { directory, within, common = sourceOf(root, directory) }: ReusableLocation,
  read: (file: string, within: readonly string[], common: CommonSource) => Promise<Pipeline>,
  problems: Problems,
): Promise<ReusablePipelines> {
  const uses = directory === null || root?.kind !== 'map' ? [] : partsIn(root);
  if (uses.length === 0) return NO_REUSABLE_PIPELINES;
  const parts = new Map<string, Pipeline>();
  for (const { text, span } of uses) {
    if (parts.has(text)) continue;
    const file = path.resolve(directory!, text);
    const at = within.indexOf(file);
    if (at !== -1) {
      const circle = [...within.slice(at), file].map((each) => path.relative(directory!, each));
      problems.add(span, `reusable pipelines form a cycle: ${circle.join(' → ')}`);
      continue;
    }
    if (!(await isFile(file))) {
      problems.add(span, `\`uses\`: file ${quote(text)} does not exist`, {
        hint: await suggestFile(file, text, /\.(?:ya?ml|json)$/),
      });
      continue;
    }
    parts.set(text, await read(file, [...within, file], common));
  }
  return parts;
}

export function isFile(file: string): Promise<boolean> {
  return stat(file).then(
    (found) => found.isFile(),
    () => false,
  );
}

function partsIn(root: InputMap): PartUse[] {
  return modulesIn(root).flatMap((module) => reusableUsedBy(module) ?? []);
}

interface PartUse {
  readonly text: string;
  readonly span: Span;
}

/** The path of the reusable pipeline that an unchecked module names, if any. */
export function reusableUsedBy(module: InputNode): PartUse | undefined {
  const uses = module.kind === 'map' ? entryOf(module, 'uses') : undefined;
  return uses?.kind === 'scalar' && typeof uses.value === 'string' && isReusablePath(uses.value)
    ? { text: uses.value, span: uses.span }
    : undefined;
}

function sourceOf(root: InputNode | undefined, directory: string | null): CommonSource {
  const source = root?.kind === 'map' ? entryOf(root, 'source') : undefined;
  const rows = root?.kind === 'map' ? entryOf(root, 'independent-rows') : undefined;
  const independentRows = rows?.kind === 'scalar' && rows.value === true;
  return { directory: directory ?? '', patterns: textsOf(source), independentRows };
}

function textsOf(node: InputNode | undefined): string[] {
  const items = node === undefined ? [] : node.kind === 'list' ? node.items : [node];
  return items.flatMap((item) =>
    item.kind === 'scalar' && typeof item.value === 'string' ? [item.value] : [],
  );
}
