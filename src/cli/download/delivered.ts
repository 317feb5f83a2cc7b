/** Leaves out the artifacts that a streaming run has delivered, because no node keeps them. */
import { formatCount } from '../../core/text/count.ts';
import type { ModuleJson, RunJson } from '../../http/views/runs.ts';
import { line, type CliIo } from '../io.ts';

/** Returns the modules without those artifacts. */
export function withoutDelivered(modules: readonly ModuleJson[]): ModuleJson[] {
  return modules.map((module) => {
    const { files, delivered } = module;
    if (delivered === undefined) return module;
    const kept = Object.entries(files).filter(([output]) => !delivered.includes(output));
    return { ...module, files: Object.fromEntries(kept) };
  });
}

/** Says where those artifacts are, and returns whether the modules have any. */
export function reportDelivered(
  io: CliIo,
  { command, shortId }: RunJson,
  modules: readonly ModuleJson[],
): boolean {
  const count = modules.filter(({ delivered = [] }) => delivered.length > 0).length;
  const place =
    command === undefined
      ? 'were published to their share'
      : 'were saved in the directory in which `skein exec` ran';
  if (count > 0)
    line(
      io.stderr,
      `The results of ${formatCount(count, 'item')} ${place}, and cannot be downloaded: run ${shortId} did not fit on the nodes, so they have not kept them`,
    );
  return count > 0;
}
