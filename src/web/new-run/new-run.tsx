/** The New run page: the pipeline editor, the parameter form and a preview of the run. */
import { useEffect } from 'preact/hooks';
import { now, runs } from '../api/cluster.ts';
import { can, whyNot } from '../api/viewer.ts';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { ago } from '../ui/format.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { Banner, Card, Page, PageHeader } from '../ui/layout.tsx';
import { example } from './example.ts';
import {
  check,
  isStarting,
  openForm,
  prefillFromRun,
  start,
  startBlocker,
  text,
} from './new-run-model.ts';
import { ParamForm, PipelineCard } from './pipeline-form.tsx';
import { RunPreview } from './preview.tsx';
import { SourceCard } from './source-card.tsx';

const EARLIER_SHOWN = 5;

export function NewRun() {
  const from = query('from');
  useEffect(() => openForm('run'), []);
  useEffect(() => {
    if (from !== '') void prefillFromRun(from);
  }, [from]);
  const known = check.value;
  return (
    <Page class="new-run">
      <PageHeader
        title="New run"
        note="Paste a pipeline, drop its file here, or open its directory"
      />
      {can('runner') ? null : (
        <Banner state="info" title="You cannot start runs">
          {whyNot('runner')}
        </Banner>
      )}
      <div class="columns">
        <div class="stack">
          <PipelineCard example={example} />
          <SourceCard />
        </div>
        <div class="stack">
          <ParamForm blocker={startBlocker.value} onSubmit={start}>
            <Button
              type="submit"
              class="primary"
              icon="play"
              role="runner"
              disabled={startBlocker.value !== '' || isStarting.value}
            >
              {isStarting.value ? 'Starting…' : 'Start'}
            </Button>
          </ParamForm>
          {known?.valid === true ? <RunPreview known={known} /> : null}
          {text.value === '' ? <Earlier /> : null}
        </div>
      </div>
    </Page>
  );
}

function Earlier() {
  const ended = (runs.value ?? []).filter(({ finishedAt }) => finishedAt !== null);
  const newest = [...Map.groupBy(ended, ({ name }) => name).values()].map(([run]) => run!);
  if (newest.length === 0) return null;
  return (
    <Card title="Start from a previous run">
      <ul class="list">
        {newest.slice(0, EARLIER_SHOWN).map(({ name, shortId, phase, finishedAt }) => (
          <li key={shortId}>
            <StatusIcon state={phase} />
            <Link class="grow clip" to={`/new?from=${shortId}`}>
              <b>{name}</b> <span class="id">{shortId}</span>
            </Link>
            <span class="muted small">{ago(finishedAt, now.value)}</span>
          </li>
        ))}
      </ul>
    </Card>
  );
}
