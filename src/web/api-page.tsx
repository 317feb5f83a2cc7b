/**
 * The API page. It is generated from the node's OpenAPI document and shows the request, response
 * and `curl` command of each operation.
 */
import { useSignal } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import { apiUrl } from './api/api.ts';
import { runs, status } from './api/cluster.ts';
import { useQuery } from './api/use-query.ts';
import { copyText } from './ui/copy.ts';
import {
  curlOf,
  matchesSearch,
  operationsOf,
  pathOf,
  Schemas,
  type ApiDocument,
  type ApiOperation,
  type Field,
} from './operations.ts';
import { InlineCodeText } from './ui/components.tsx';
import { Icon, type Tone } from './ui/icon.tsx';
import { Card, Empty, Page, PageHeader } from './ui/layout.tsx';
import { query, setQuery } from './route.ts';

/** Longer responses are truncated to this many characters. */
const SHOWN_MAX = 20_000;

const methodTones: Readonly<Record<string, Tone>> = { GET: 'run', POST: 'ok', DELETE: 'bad' };

export function ApiPage() {
  const { value, error } = useQuery('openapi.json', {});
  const found = error || (value as ApiDocument | undefined);
  return (
    <Page class="api">
      <PageHeader title="API reference" note="Any node serves the API for the whole cluster">
        <a class="button" href={apiUrl('openapi.json', {})} download="skein-openapi.json">
          <Icon name="download" />
          OpenAPI document
        </a>
      </PageHeader>
      {typeof found === 'object' ? (
        <Operations document={found} />
      ) : (
        <p class="reason" aria-busy={found === undefined}>
          {found}
        </p>
      )}
    </Page>
  );
}

function Operations({ document }: { document: ApiDocument }) {
  const all = useMemo(() => operationsOf(document), [document]);
  const schemas = useMemo(() => new Schemas(document), [document]);
  const wanted = query('find');
  const groups = Map.groupBy(
    all.filter((operation) => matchesSearch(operation, wanted)),
    ({ group }) => group,
  );
  return (
    <>
      <p class="soft">
        The commands below work on the node’s host for the user who runs the node. Other users must
        add <code>-H "authorization: Bearer $SKEIN_HTTP_TOKEN"</code>.
      </p>
      <label class="field search">
        <Icon name="search" />
        <input
          type="search"
          aria-label="Search operations"
          placeholder={`Search ${all.length} operations`}
          value={wanted}
          onInput={(event) => setQuery({ find: event.currentTarget.value })}
        />
      </label>
      {groups.size === 0 ? <Empty icon="search" title="No matching operations" /> : null}
      {[...groups].map(([group, operations]) => (
        <Card key={group} title={group} count={operations.length}>
          {operations.map((operation) => (
            <Operation key={operation.id} operation={operation} schemas={schemas} />
          ))}
        </Card>
      ))}
    </>
  );
}

function Operation({ operation, schemas }: { operation: ApiOperation; schemas: Schemas }) {
  const { id, method, path, summary } = operation;
  const isOpen = query('open') === id;
  return (
    <details
      open={isOpen}
      onToggle={({ currentTarget: { open } }) => {
        if (open !== (query('open') === id)) setQuery({ open: open ? id : '' });
      }}
    >
      <summary>
        <Icon name="right" />
        <b class={`method ${methodTones[method] ?? 'warn'}`}>{method}</b> <code>{path}</code>{' '}
        <span class="soft">
          <InlineCodeText text={summary} />
        </span>
      </summary>
      {isOpen ? <Details operation={operation} schemas={schemas} /> : null}
    </details>
  );
}

function Details({ operation, schemas }: { operation: ApiOperation; schemas: Schemas }) {
  const { parameters, body, answer, status: code } = operation;
  const [newest] = runs.value ?? [];
  // Use a real node and run in the example, so that the command works when pasted.
  const typed = useSignal<Readonly<Record<string, string>>>({});
  const known: Readonly<Record<string, string>> = {
    ...(status.value && { node: status.value.node.name }),
    ...(newest && { run: newest.shortId }),
    ...typed.value,
  };
  const takes: Field[] = [
    ...parameters.map(({ name, in: place, schema }) => ({
      name,
      depth: 0,
      type: `${schemas.typeText(schema)}, ${place}`,
      text: schema.description ?? '',
    })),
    ...(body === undefined ? [] : schemas.fields(body[1])),
  ];
  const example = answer?.[0] === 'application/json' ? schemas.example(answer[1]) : undefined;
  return (
    <div class="operation">
      <div class="row wrap">
        {parameters
          .filter((parameter) => parameter.in === 'path')
          .map(({ name, example: suggested }) => (
            <label key={name} class="field small">
              <span class="muted">{name}</span>
              <input
                value={known[name] ?? ''}
                placeholder={suggested}
                spellcheck={false}
                autocapitalize="off"
                onInput={({ currentTarget }) =>
                  (typed.value = { ...typed.value, [name]: currentTarget.value })
                }
              />
            </label>
          ))}
      </div>
      <Curl text={curlOf(operation, schemas, location.origin, known)} />
      {operation.method === 'GET' && answer?.[0] === 'application/json' ? (
        <Ask
          path={pathOf(operation, known)}
          missing={parameters.find((one) => one.in === 'path' && !known[one.name])?.name}
        />
      ) : null}
      <Fields title="Request" fields={takes} />
      <Fields
        title={`Response ${code} (${answer === undefined ? 'no body' : answer[0]})`}
        fields={answer === undefined ? [] : schemas.fields(answer[1])}
      />
      {example === undefined ? null : (
        <>
          <h3>Example</h3>
          <pre tabIndex={0}>{JSON.stringify(example, null, 2)}</pre>
        </>
      )}
    </div>
  );
}

function Curl({ text }: { text: string }) {
  const line = useRef<HTMLPreElement>(null);
  const isCopied = useSignal(false);
  return (
    <div class="curl">
      <pre ref={line} tabIndex={0}>
        {text}
      </pre>
      <button
        type="button"
        class="button small"
        onClick={() => (isCopied.value = copyText(line.current!))}
      >
        <Icon name={isCopied.value ? 'check' : 'copy'} />
        {isCopied.value ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}

/**
 * A button that sends a GET request and shows the response. GET requests are safe to try because
 * they change nothing.
 */
function Ask({ path, missing }: { path: string; missing: string | undefined }) {
  const answer = useSignal('');
  const look = async (): Promise<void> => {
    if (missing !== undefined) return void (answer.value = `Enter the ${missing} first.`);
    answer.value = '…';
    try {
      const response = await fetch(path);
      const text = await response.text();
      const pretty = JSON.stringify(JSON.parse(text), null, 2);
      const cut = pretty.length > SHOWN_MAX ? '\n…' : '';
      answer.value = `${response.status}\n${pretty.slice(0, SHOWN_MAX)}${cut}`;
    } catch (error) {
      answer.value = String(error);
    }
  };
  return (
    <>
      <button type="button" class="button small" onClick={() => void look()}>
        Send request
      </button>
      {answer.value === '' ? null : (
        <pre role="status" tabIndex={0} aria-label="Response">
          {answer.value}
        </pre>
      )}
    </>
  );
}

function Fields({ title, fields }: { title: string; fields: readonly Field[] }) {
  if (fields.length === 0 && title === 'Request') return null;
  return (
    <>
      <h3>{title}</h3>
      <ul class="api-fields">
        {fields.map(({ name, depth, type, text }, at) => (
          <li key={at} style={{ marginLeft: `${depth}rem` }}>
            <code>{name}</code> <span class="muted small">{type}</span>{' '}
            <InlineCodeText text={text} />
          </li>
        ))}
      </ul>
    </>
  );
}
