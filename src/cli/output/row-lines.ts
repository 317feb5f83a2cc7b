/** Says what the failed rows of a table have kept from running. */
import { rowNeeds } from '../../core/cell/spec/lists/rows.ts';
import { blockerIn } from '../../core/cell/spec/sentences.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isCleanup } from '../../core/cell/state/failed-values/rule.ts';
import { formatCount } from '../../core/text/count.ts';
import { firstLines, formatList } from '../../core/text/list.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { oneLine, titleOf } from './format.ts';

const ROWS_SHOWN_MAX = 20;

/** Names each independent row that has failed the run, and counts what was skipped because of it. */
export function failedRowLines({ moduleList }: RunJson): string[] {
  const stages = new Set(moduleList.filter((one) => one.independentRows).map(({ name }) => name));
  const failed = moduleList.filter((one) => isFault(one) && stages.has(one.item?.of ?? ''));
  if (failed.length === 0) return [];
  const skipped = moduleList.filter(({ phase }) => phase === 'skipped');
  const blocked = Map.groupBy(skipped, ({ note }) => blockerIn(note));
  const behind = (causes: readonly string[]): ModuleJson[] => {
    const found = new Set(causes.flatMap((name) => blocked.get(name) ?? []));
    for (const { name } of found) for (const next of blocked.get(name) ?? []) found.add(next);
    return [...found];
  };
  const lines = failed.slice(0, ROWS_SHOWN_MAX).map((row) => {
    const count = behind([row.name]).filter(({ item }) => stages.has(item?.of ?? '')).length;
    const effect = count === 0 ? '' : `, which skipped ${formatCount(count, 'later item')}`;
    return oneLine(`failed row: ${titleOf(row)}${effect}`);
  });
  const gathers = behind(failed.flatMap(({ name, item }) => [name, item!.of]))
    .filter(({ item }) => item === null)
    .map(({ name }) => name);
  return [
    ...firstLines(lines, ROWS_SHOWN_MAX, { total: failed.length, noun: 'failed rows' }),
    ...(gathers.length === 0 ? [] : [oneLine(`skipped for lack of a row: ${formatList(gathers)}`)]),
  ];
}

/**
 * Suggests `independent-rows` if a failed row has skipped healthy ones. An effectful stage may rely
 * on that, as in "check every row, then deploy each".
 */
export function independentRowsHint(spec: RunSpec, { moduleList }: RunJson): string | undefined {
  const { modules, policy } = spec;
  if (policy?.barrier === 'wave' || modules.some((one) => one.independentRows)) return undefined;
  const skipped = new Set(
    moduleList.filter((one) => one.phase === 'skipped').map((one) => one.name),
  );
  const stages = [...modules.entries()].filter(
    ([, one]) => one.rows?.param && skipped.has(one.name),
  );
  if (stages.some(([, { effectful }]) => effectful)) return undefined;
  const itemsOf = Map.groupBy(moduleList, ({ item }) => item?.of);
  const hasBothKinds = (need: number): boolean => {
    const items = itemsOf.get(modules[need]!.name) ?? [];
    return items.some(isFault) && items.some(({ phase }) => !['failed', 'skipped'].includes(phase));
  };
  return stages.some(([at, one]) => !isCleanup(one) && rowNeeds(spec, at).some(hasBothKinds))
    ? 'A failed row has skipped the later modules of all rows. With `independent-rows: true` in the pipeline, the other rows would continue.'
    : undefined;
}

function isFault({ phase, continueOnError }: ModuleJson): boolean {
  return phase === 'failed' && continueOnError !== true;
}
