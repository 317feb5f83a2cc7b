/** Lists the artifacts of a run for `skein runs view`. */
import { formatCount } from '../../../core/text/count.ts';
import { firstLines } from '../../../core/text/list.ts';
import { shortSize } from '../../../core/text/size.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { oneLine, titleOf } from '../../output/format.ts';

/** The number of artifacts that are listed without `-o wide`. */
const ARTIFACTS_SHOWN_MAX = 10;
const INDENT = '   ';

/** Returns one block with the artifacts and their download commands, or none if there are none. */
export function artifactBlocks({ shortId, moduleList }: RunJson, wide: boolean): string[] {
  const lines = moduleList.flatMap(artifactLines);
  if (lines.length === 0) return [];
  const max = wide ? Infinity : ARTIFACTS_SHOWN_MAX;
  const block = [
    'Artifacts',
    ...firstLines(lines, max, { indent: INDENT, noun: '(list them with -o wide)' }),
    `${INDENT}Download the final ones: skein runs download ${shortId} --final`,
    `${INDENT}Download all, by module: skein runs download ${shortId}`,
  ];
  return [block.join('\n')];
}

function artifactLines(module: ModuleJson): string[] {
  const isResult = module.phase === 'succeeded' || module.phase === 'cached';
  const origin = isResult ? '' : ', from a failed attempt';
  return Object.entries(module.files).map(([output, { kind, name, count, size }]) => {
    const content = kind === 'tree' ? formatCount(count, 'file') : name;
    return oneLine(
      `${titleOf(module)}, output ${output}: ${content} (${shortSize(size)})${origin}`,
    );
  });
}
