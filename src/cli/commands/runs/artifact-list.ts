/** Lists the artifacts of a run for `skein runs view`. */
import { formatCount } from '../../../core/text/count.ts';
import { execOutputLabel } from '../../../core/text/generated-runs.ts';
import { firstLines } from '../../../core/text/list.ts';
import { shortSize } from '../../../core/text/size.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { oneLine, titleOf } from '../../output/format.ts';

/** The number of artifacts that are listed without `-o wide`. */
const ARTIFACTS_SHOWN_MAX = 10;
const INDENT = '   ';

/** Returns one block with the artifacts and their download commands, or none if there are none. */
export function artifactBlocks(run: RunJson, wide: boolean): string[] {
  const isExec = run.command !== undefined;
  const lines = run.moduleList.flatMap((module) => artifactLines(module, isExec));
  if (lines.length === 0) return [];
  const max = wide ? Infinity : ARTIFACTS_SHOWN_MAX;
  const download = `skein runs download ${run.shortId}`;
  // The files of `skein exec` have only one layout.
  const commands = isExec
    ? [`Download: ${download}`]
    : [`Download the final ones: ${download} --final`, `Download all, by module: ${download}`];
  const block = [
    'Artifacts',
    ...firstLines(lines, max, { indent: INDENT, noun: '(list them with -o wide)' }),
    ...commands.map((command) => INDENT + command),
  ];
  return [block.join('\n')];
}

function artifactLines(module: ModuleJson, isExec: boolean): string[] {
  const isResult = module.phase === 'succeeded' || module.phase === 'cached';
  const origin = isResult ? '' : ', from a failed attempt';
  return Object.entries(module.files).map(([output, { kind, name, count, size }]) => {
    const label = isExec ? execOutputLabel(output) : `output ${output}`;
    const content = kind === 'tree' || isExec ? formatCount(count, 'file') : name;
    return oneLine(`${titleOf(module)}, ${label}: ${content} (${shortSize(size)})${origin}`);
  });
}
