/** A preview of a run before it is started. */
import type { ComponentChildren } from 'preact';
import { grouped, groupedCount } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import { commaList } from '../../core/text/list.ts';
import { shortSize } from '../../core/text/size.ts';
import type { PipelineCheckJson } from '../../http/views/pipelines.ts';
import { runs } from '../api/cluster.ts';
import { termsText } from '../ui/format.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Card } from '../ui/layout.tsx';

/** Shows the planned modules, and warns about anything that would make the run wait. */
export function RunPreview({ known }: { known: PipelineCheckJson }) {
  const { modules, steps, unplaced, assumedTools, warnings = [] } = known;
  return (
    <Card class="run-preview" title={known.name} note={groupedCount(modules, 'module')}>
      <ol class="list" aria-label="Modules">
        {steps.map((step) => (
          <Step key={step.name} step={step} />
        ))}
        {modules > steps.length ? (
          <li class="muted">and {groupedCount(modules - steps.length, 'more module')}</li>
        ) : null}
      </ol>
      <div class="card-body stack tight">
        {unplaced.map((group) => (
          <Warning key={group.text}>
            {commaList(group.modules, 3, group.count)}: {group.text}. The run would wait.
          </Warning>
        ))}
        {warnings.map((warning) => (
          <Warning key={warning}>
            <InlineCodeText text={warning} />
          </Warning>
        ))}
        <Group known={known} />
        {assumedTools.length === 0 ? null : (
          <p class="soft">Nodes will check for {assumedTools.join(', ')} when the run starts.</p>
        )}
        <Last name={known.name} />
      </div>
    </Card>
  );
}

function Warning({ children }: { children: ComponentChildren }) {
  return (
    <p class="row top toned warn">
      <StatusIcon state="warning" />
      <span>{children}</span>
    </p>
  );
}

function Step({ step }: { step: PipelineCheckJson['steps'][number] }) {
  const { name, description = '', items, node, bytesToMove = 0, skipped = false } = step;
  const notes = [
    items === undefined ? '' : items === null ? 'for each item' : `× ${grouped(items)}`,
    skipped ? 'skipped' : node === undefined ? '' : `on ${node}`,
    bytesToMove === 0 ? '' : `${shortSize(bytesToMove)} to transfer`,
    termsText(step),
  ].filter((text) => text !== '');
  return (
    <li title={description}>
      <StatusIcon state={skipped ? 'skipped' : 'pending'} label="" />
      <b>{name}</b>
      <span class="muted">{notes.join(' · ')}</span>
    </li>
  );
}

/** Shows whether the new run would cancel or wait for another run in its concurrency group. */
function Group({ known: { concurrency } }: { known: PipelineCheckJson }) {
  if (concurrency === undefined) return null;
  const { group, cancelInProgress } = concurrency;
  const other = runs.value?.findLast(
    (run) =>
      run.finishedAt === null && run.concurrency?.group.toLowerCase() === group.toLowerCase(),
  );
  return other === undefined ? (
    <p class="soft">Concurrency group {group} allows one run at a time. None is in progress.</p>
  ) : (
    <Warning>
      This run would {cancelInProgress ? 'cancel' : 'wait for'} {other.name}{' '}
      <code>{other.shortId}</code> in concurrency group {group}.
    </Warning>
  );
}

function Last({ name }: { name: string }) {
  const last = runs.value?.find((run) => run.name === name && run.phase === 'succeeded');
  if (last === undefined) return null;
  const ms =
    Date.parse(last.finishedAt ?? '') - Date.parse(last.startedAt ?? last.submittedAt ?? '');
  return <p class="soft">The last successful run took {shortDuration(ms)}.</p>;
}
