/** Shows where a module ran: each execution, its resource use, and which nodes hold its artifacts. */
import { shortDuration } from '../../../core/text/duration.ts';
import { cpuCell, memoryCell } from '../../../core/text/usage.ts';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { useQuery } from '../../api/use-query.ts';
import { clock } from '../../ui/format.ts';
import { Empty } from '../../ui/layout.tsx';
import { Values } from './values.tsx';

const outcomes: Readonly<Record<string, string>> = { lost: 'node lost', returned: 'requeued' };

export function NodePane({ run, module }: { run: string; module: ModuleJson }) {
  const { name, node, phase, fence, holders, copy, error, limits, cpuMs } = module;
  const memory = memoryCell(module);
  const [fields, version] = [{ run, module: name }, `${phase} ${fence}`];
  const { value } = useQuery('runs/{run}/modules/{module}/executions', fields, { version });
  const executions = value?.executions ?? [];
  if (node === '' && executions.length === 0)
    return <Empty icon="nodes" title="This module has not run on a node" />;
  return (
    <>
      <Values
        title="Placement"
        isProse
        rows={[
          ['Node', node],
          ['Hedged copy on', copy?.node ?? ''],
          ['Limits', limits.map(({ key, max }) => `${key} (at most ${max})`).join(', ')],
          [
            'Files stored on',
            holders.map((one) => (one.alive ? one.node : `${one.node} (offline)`)).join(', '),
          ],
          ['Working directory', error?.keptDirectory ?? ''],
        ]}
      />
      <Values
        title="Resources"
        isProse
        rows={[
          ['Peak memory', memory && `${memory} (${module.memoryExact ? 'exact' : 'sampled'})`],
          ['Average CPU cores', cpuCell(module)],
          ['CPU time', cpuMs === undefined ? '' : shortDuration(cpuMs)],
        ]}
      />
      <Values
        title="Executions"
        isProse
        rows={executions.map((each, index) => [
          `${index + 1}. ${each.node}`,
          [
            clock(each.claimedAt, true),
            outcomes[each.state] ?? each.state,
            each.code,
            each.durationMs === 0 ? '' : shortDuration(each.durationMs),
          ]
            .filter(Boolean)
            .join(' · '),
        ])}
      />
    </>
  );
}
