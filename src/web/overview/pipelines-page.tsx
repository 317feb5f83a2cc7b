/** The Pipelines page: one card for each pipeline that has retained runs. */
import { Button } from '../ui/button.tsx';
import { Card, Empty, Page, PageHeader } from '../ui/layout.tsx';
import { Pipelines, usePipelines } from './pipelines.tsx';
import { Tasks } from './tasks.tsx';

export function PipelinesPage() {
  return (
    <Page>
      <PageHeader title="Pipelines">
        <Button class="primary" icon="plus" role="runner" to="/new">
          New run
        </Button>
      </PageHeader>
      <Tasks />
      <Content />
    </Page>
  );
}

function Content() {
  const { list, error } = usePipelines();
  if (list === undefined && error === undefined) return <p aria-busy="true" />;
  const groups = list?.groups ?? [];
  if (groups.length > 0) return <Pipelines groups={groups} />;
  return (
    <Card>
      {list === undefined ? (
        <Empty icon="warning" title="The pipelines could not be loaded">
          {error}
        </Empty>
      ) : (
        <Empty icon="pipeline" title="No pipeline has run recently">
          Start one with <code>skein run FILE</code> or New run.
        </Empty>
      )}
    </Card>
  );
}
