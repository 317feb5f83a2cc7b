/** A preview of a run before it is started. */
import type { PipelineCheckJson } from '../../io/http/views/pipelines.ts';
import { runs } from '../api/cluster.ts';
import { amount, bytes, duration, grouped, termsText } from '../ui/format.ts';

/** Shows the planned modules, and warns about anything that would make the run wait. */
export function RunPreview({ known }: { known: PipelineCheckJson }) {
  const { modules, steps, unplaced, assumedTools } = known;
  const byWave = Map.groupBy(steps, ({ wave }) => wave);
  return (
    <section aria-labelledby="ahead">
      <h2 id="ahead">
        {known.name}: {amount(modules, 'module')}
      </h2>
      {unplaced.map((group) => (
        <p key={group.text} class="warning">
          <span aria-hidden="true">!</span> {namesOf(group.modules, group.count)}: {group.text}. The
          run would wait.
        </p>
      ))}
      <Group known={known} />
      {assumedTools.length === 0 ? null : (
        <p class="soft">Nodes will check for {assumedTools.join(', ')} when the run starts.</p>
      )}
      <ol class="waves">
        {Array.from(byWave, ([wave, members]) => (
          <li key={wave}>
            {members.map((step) => (
              <Step key={step.name} step={step} />
            ))}
          </li>
        ))}
      </ol>
      {modules > steps.length ? (
        <p class="soft">and {amount(modules - steps.length, 'more module')}</p>
      ) : null}
      <Last name={known.name} />
    </section>
  );
}

function Step({ step }: { step: PipelineCheckJson['steps'][number] }) {
  const { name, description = '', items, node, bytesToMove = 0, skipped = false } = step;
  const notes = [
    items === undefined ? '' : items === null ? 'for each item' : `× ${grouped(items)}`,
    skipped ? 'skipped' : node === undefined ? '' : `on ${node}`,
    bytesToMove === 0 ? '' : `${bytes(bytesToMove)} to transfer`,
    termsText(step),
  ].filter((text) => text !== '');
  return (
    <span class="ahead" title={description}>
      <span class="badge">{name}</span> <span class="soft">{notes.join(' · ')}</span>
    </span>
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
    <p class="warning">
      <span aria-hidden="true">!</span> This run would {cancelInProgress ? 'cancel' : 'wait for'}{' '}
      {other.name} <code>{other.shortId}</code> in concurrency group {group}.
    </p>
  );
}

function Last({ name }: { name: string }) {
  const last = runs.value?.find((run) => run.name === name && run.phase === 'succeeded');
  if (last === undefined) return null;
  const ms =
    Date.parse(last.finishedAt ?? '') - Date.parse(last.startedAt ?? last.submittedAt ?? '');
  return <p class="soft">The last successful run took {duration(ms)}.</p>;
}

function namesOf(names: readonly string[], count: number): string {
  const shown = names.slice(0, 3);
  return `${shown.join(', ')}${count > shown.length ? ` and ${count - shown.length} more` : ''}`;
}
