/** The Parameters tab of a run: its parameter values, origin, packages and pipeline file. */
import type { FilesRef } from '../../core/cell/spec/types.ts';
import type { RunTableJson } from '../../http/views/runs.ts';
import { apiUrl } from '../api/api.ts';
import { useQuery } from '../api/use-query.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Banner, Card, Empty } from '../ui/layout.tsx';
import { shownParams } from './run-params.ts';

type Row = readonly [name: string, value: unknown, downloadUrl?: string | undefined];

export function Parameters({ table }: { table: RunTableJson }) {
  const { run } = table;
  const pipeline = useQuery('runs/{run}/pipeline', { run: run.runId }).value;
  // The pipeline's values keep the spelling of numbers such as 3.10.
  const values = Object.entries(shownParams(table)).map(([name, value]): Row => {
    const spelled = typeof value === 'number' ? pipeline?.params[name] : undefined;
    return [name, spelled ?? value, downloadUrlOf(table.params[name])];
  });
  const details: readonly Row[] = [
    ['Command', run.command],
    ['Run ID', run.runId],
    ['Started by', run.startedBy],
    ['Commit', run.git?.commit],
    ['Branch', run.git?.branch],
    ['Tag', run.git?.tag],
    ['Priority', run.priority],
    ['Concurrency group', run.concurrency?.group],
  ];
  return (
    <>
      {table.tableWarnings?.map((warning) => (
        <Banner key={warning} state="warning" title="Warning about a table">
          <InlineCodeText text={warning} />
        </Banner>
      ))}
      <div class="columns even">
        <Card title="Parameters" count={values.length}>
          {values.length === 0 ? (
            <Empty icon="settings" title="This run has no parameters" />
          ) : (
            <Values rows={values} />
          )}
        </Card>
        <Card title="Details">
          <Values rows={details.filter(([, value = '']) => value !== '')} />
        </Card>
      </div>
      {typeof pipeline?.text === 'string' ? (
        <Card
          title="Pipeline"
          note={pipeline.file}
          actions={
            run.git?.event === undefined && (
              <Button class="small" role="runner" to={`/new?from=${run.runId}`}>
                Edit a copy
              </Button>
            )
          }
        >
          <pre class="pipeline-text">{pipeline.text}</pre>
        </Card>
      ) : null}
      {table.packages?.map(({ request, platform, id, versions, warning }) => (
        <Card
          key={`${request} ${platform} ${id}`}
          title="Packages"
          count={versions.length}
          note={`${request} (${platform})`}
        >
          <Values
            rows={[
              ...(warning === undefined ? [] : [['Warning', warning] as const]),
              ...versions.map(({ name, version, build }): Row => [name, `${version} ${build}`]),
            ]}
          />
        </Card>
      ))}
    </>
  );
}

/** Returns undefined unless the value is one uploaded file, as the large input of a job is. */
function downloadUrlOf(value: unknown): string | undefined {
  const { kind, cid, name, share } = (value ?? {}) as Partial<FilesRef>;
  if (kind !== 'file' || cid === undefined || share !== undefined) return undefined;
  return apiUrl('blobs/{cid}/content', { cid, name: name || 'file' });
}

function Values({ rows }: { rows: readonly Row[] }) {
  return (
    <dl class="run-values">
      {rows.map(([name, value, downloadUrl]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>
            <code dir="auto">{typeof value === 'string' ? value : JSON.stringify(value)}</code>
            {downloadUrl !== undefined && (
              <>
                {' '}
                <a class="link" href={downloadUrl} download aria-label={`Download ${name}`}>
                  Download
                </a>
              </>
            )}
          </dd>
        </div>
      ))}
    </dl>
  );
}
