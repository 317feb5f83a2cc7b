/** `skein run --dry-run`: lists what a run would execute and what it would reuse. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { DryRunJson, DryRunModuleJson } from '../../../http/views/dry-run.ts';
import type { Client } from '../../../client/client.ts';
import { line, type CliIo } from '../../io.ts';
import { isHumanReadable, printList, type Format } from '../../output/output.ts';

export function dryRunOf(
  client: Client,
  spec: RunSpec,
  query: { resolve?: 'false' } = {},
): Promise<DryRunJson> {
  return client.call('POST /api/v1/runs:preview', { body: { spec }, query });
}

const totals: Readonly<Record<DryRunModuleJson['action'], string>> = {
  run: 'would run',
  reuse: 'would be reused',
  skip: 'would be skipped',
  fail: 'would fail',
  unknown: 'cannot be decided yet',
};

export function printDryRun(io: CliIo, format: Format, whole: DryRunJson): void {
  printList(io, format, {
    whole,
    rows: whole.modules,
    columns: [
      { head: 'MODULE', cell: ({ name }) => name },
      { head: 'ACTION', cell: ({ action }) => action },
      { head: 'REASON', cell: ({ reason }) => reason },
    ],
    name: ({ name }) => name,
    empty: 'The run has no modules.',
  });
  if (!isHumanReadable(format)) return;
  const groups = Map.groupBy(whole.modules, ({ action }) => action);
  const counts = Array.from(groups, ([action, { length }]) => `${length} ${totals[action]}`);
  line(io.stderr, `Nothing was started: ${counts.join(', ')}.`);
}
