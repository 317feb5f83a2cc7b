/** Explains why modules are queued, which is the most common question about a run. */
import { grouped } from '../../../core/text/count.ts';
import { useQuery } from '../../api/use-query.ts';
import { InlineCodeText } from '../../ui/components.tsx';
import { StatusIcon } from '../../ui/icon.tsx';
import { Card } from '../../ui/layout.tsx';
import type { RunModel } from '../run-model.ts';
import { ModuleLink } from './module-link.tsx';

const EVERY_MS = 3000;
const GROUPS_SHOWN = 5;

export function QueuedModules({ model }: { model: RunModel }) {
  const groups =
    useQuery('runs/{run}/explain', { run: model.runId }, { everyMs: EVERY_MS }).value?.groups ?? [];
  if (groups.length === 0) return null;
  return (
    <Card title="Queued" count={groups.reduce((sum, { count }) => sum + count, 0)}>
      <ul class="list roomy queued-modules">
        {groups.slice(0, GROUPS_SHOWN).map(({ count, modules: [name = ''], titles, summary }) => (
          <li key={name}>
            <StatusIcon state="queued" label="" />
            <div class="grow">
              <ModuleLink name={name}>{titles?.[0] ?? name}</ModuleLink>
              {count > 1 ? ` and ${grouped(count - 1)} more` : ''}
              <span class="note">
                <InlineCodeText text={summary} />
              </span>
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}
