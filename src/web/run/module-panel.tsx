/** The detail panel of a module: why it is waiting, its logs, and its outputs and artifacts. */
import { memoryText } from '../../core/lib/memory-text.ts';
import { useQuery } from '../api/use-query.ts';
import { FileList } from './files.tsx';
import { logPath } from '../logs/log-reader.ts';
import { LogView } from '../logs/log-view.tsx';
import { timeOf } from './module-status.ts';
import { Badge } from '../ui/components.tsx';
import { setQuery } from '../route.ts';
import { ModuleSpecDetails } from './module-spec.tsx';
import { stateOf, type RunModel } from './run-model.ts';
import { termsText } from '../ui/format.ts';

const WHY_EVERY_MS = 3000;

export function ModulePanel({ run, model, name }: { run: string; model: RunModel; name: string }) {
  const position = model.positionOf(name);
  if (position === undefined)
    return (
      <aside class="panel">
        <p class="reason">This run has no module named {name}.</p>
      </aside>
    );
  const state = stateOf(model.phases[position]!);
  const hasRun = model.startedAt[position] !== 0;
  const node = model.nodeOf(position);
  const terms = termsText(model.termsOf(position));
  const title = model.titles[position]!;
  return (
    <aside class="panel" aria-labelledby="module">
      <div class="row">
        <h2 id="module" title={name}>
          {title}
        </h2>
        <button
          type="button"
          class="plain"
          aria-label="Close"
          onClick={() => setQuery({ module: '' }, true)}
        >
          ✕
        </button>
      </div>
      <p>
        <Badge state={state} /> {hasRun ? `${state === 'running' ? 'on' : 'ran on'} ${node}` : ''}{' '}
        <span class="soft">{timeOf(model, position)}</span>
      </p>
      {terms === '' ? null : <p class="soft">{terms}</p>}
      {state === 'waiting' || state === 'ready' ? (
        <Why key={`${name} ${state}`} run={run} module={name} />
      ) : null}
      {['done', 'failed', 'skipped', 'cancelled'].includes(state) ? (
        <Result key={`${name} ${state}`} run={run} module={name} />
      ) : null}
      <ModuleSpecDetails key={name} run={run} module={name} />
      {hasRun ? (
        <>
          <div class="row">
            <h3>Logs</h3>
            <a href={`/api/v1/${logPath(run, name)}`} download={`${name}.log`}>
              Download
            </a>
          </div>
          <LogView key={name} run={run} module={name} title={title} />
        </>
      ) : null}
    </aside>
  );
}

/** Explains why a module is waiting. It polls the leader, because the reason can change. */
function Why({ run, module }: { run: string; module: string }) {
  const known = useQuery('explanation', [run, module], WHY_EVERY_MS);
  if (known === undefined) return null;
  return (
    <div class="why">
      <h3>Why this module is waiting</h3>
      <p>{known.summary}</p>
      {known.nodes.length === 0 ? null : (
        <ul>
          {known.nodes.map(({ node, text }) => (
            <li key={node}>
              <strong>{node}</strong>: {text}
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}

function Result({ run, module }: { run: string; module: string }) {
  const known = useQuery('module', [run, module]);
  if (known === undefined) return null;
  const hasFiles = Object.keys(known.files).length > 0;
  const values = Object.entries(known.values);
  const memory = memoryText(known);
  return (
    <>
      {known.error !== null ? (
        <p class="reason">{known.error.message}</p>
      ) : known.note === '' ? null : (
        <p>{known.note}</p>
      )}
      {memory === '' ? null : <p class="soft">This module {memory}.</p>}
      {!hasFiles ? null : (
        <>
          <h3>Artifacts</h3>
          <FileList files={known.files} />
        </>
      )}
      {values.length === 0 ? null : (
        <>
          <h3>Outputs</h3>
          <dl>
            {values.map(([output, value]) => (
              <div key={output}>
                <dt>{output}</dt>
                <dd>{typeof value === 'string' ? value : JSON.stringify(value)}</dd>
              </div>
            ))}
          </dl>
        </>
      )}
    </>
  );
}
