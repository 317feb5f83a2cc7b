/** The page of a run: its progress, its failures with their last log lines, and its modules. */
import { signal } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import type { RunSummaryJson } from '../../io/http/views/runs.ts';
import { useQuery } from '../api/use-query.ts';
import { now } from '../api/cluster.ts';
import { Lines } from '../logs/log-lines.tsx';
import { linesOf } from '../logs/log-text.ts';
import { ModuleList } from './module-list.tsx';
import { orders } from './orders.ts';
import { Badge, Bar, TimeLeft, Link, Reason, stateOfRun } from '../ui/components.tsx';
import { go, query, setQuery } from '../route.ts';
import { states, type FailureGroup, type RunModel, type State } from './run-model.ts';
import { changes, currentModel, openRun, problem, watchRun } from './run-store.ts';
import { groupName, stepsOf } from './steps.ts';
import { lazy } from '../ui/lazy.tsx';
import { amount, grouped, lengthOf } from '../ui/format.ts';
import { write } from '../api/writes.tsx';

/** Number of log lines shown inline for a failure. */
const FAILURE_LINES = 10;
const GROUPS_SHOWN = 3;
const WHY_EVERY_MS = 3000;

export function Run({ id }: { id: string }) {
  // A layout effect starts the request before the first paint, so that loading and painting
  // overlap.
  useLayoutEffect(() => watchRun(id), [id]);
  const text = query('find');
  const state = query('state') as State | '';
  const step = query('step');
  const model = currentModel();
  const within = model === undefined || step === '' ? undefined : membersOf(model, step);
  const positions = useMemo(
    () => model?.matching({ text, state, ...(within === undefined ? {} : { within }) }) ?? [],
    [model, text, state, within, changes.value],
  );
  if (problem.value !== '')
    return (
      <main>
        <h1>Run {id}</h1>
        <p class="reason">{problem.value}</p>
      </main>
    );
  const module = query('module');
  if (model === undefined)
    return (
      <main aria-busy="true">
        {viewName() === 'list' ? null : <Pictures>{() => null}</Pictures>}
        {module === '' ? null : <ModulePart>{() => null}</ModulePart>}
      </main>
    );
  const { run, cleansUp = false } = openRun.value!.table;
  return (
    <main class={module === '' ? 'wide' : 'wide split'}>
      <div class="run-view">
        <Head run={run} model={model} cleansUp={cleansUp} />
        <Failures model={model} />
        {run.finishedAt === null && (model.counts.ready > 0 || run.reason !== '') ? (
          <WaitingReasons run={run.runId} model={model} />
        ) : null}
        <Tabs />
        <Filters model={model} within={within} />
        {positions.length === 0 ? <p class="soft">No matching modules.</p> : null}
        <View
          model={model}
          isLive={run.finishedAt === null}
          positions={positions}
          step={step}
          chosen={module}
        />
      </div>
      {/* Rendered even without a selection, so that the panel's code is loaded before it is needed. */}
      <ModulePart>
        {({ ModulePanel }) =>
          module === '' ? null : <ModulePanel run={run.runId} model={model} name={module} />
        }
      </ModulePart>
    </main>
  );
}

/**
 * Returns the indexes of all modules in the same step (group of similar modules) as the module
 * named `key`.
 */
function membersOf(model: RunModel, key: string): readonly number[] {
  const { list, stepOf } = stepsOf(model);
  const module = model.positionOf(key);
  return module === undefined ? [] : list[stepOf[module]!]!.members;
}

const Pictures = lazy(() => import('./charts.tsx'));
const ModulePart = lazy(() => import('./module-panel.tsx'));

const views = { list: 'List', steps: 'Dependencies', time: 'Timeline', all: 'Grid' } as const;
type ViewName = keyof typeof views;

function viewName(): ViewName {
  const name = query('view');
  return name in views ? (name as ViewName) : 'list';
}

/** The tabs that switch between four views of the same filtered modules. */
function Tabs() {
  const names = Object.keys(views) as ViewName[];
  const shown = viewName();
  const show = (name: ViewName): void => setQuery({ view: name === 'list' ? '' : name }, true);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step === undefined) return;
    const next = (names.indexOf(shown) + step + names.length) % names.length;
    show(names[next]!);
    document.getElementById(`tab-${names[next]}`)?.focus();
  };
  return (
    <div class="tabs" role="tablist" aria-label="Module views">
      {names.map((name) => (
        <button
          key={name}
          id={`tab-${name}`}
          type="button"
          role="tab"
          aria-selected={name === shown}
          aria-controls="view"
          tabIndex={name === shown ? 0 : -1}
          onClick={() => show(name)}
          onKeyDown={onKeyDown}
        >
          {views[name]}
        </button>
      ))}
    </div>
  );
}

function View({
  model,
  isLive,
  positions,
  step,
  chosen,
}: {
  model: RunModel;
  isLive: boolean;
  positions: readonly number[];
  step: string;
  chosen: string;
}) {
  const name = viewName();
  const list = <ModuleList model={model} positions={positions} chosen={chosen} />;
  return (
    <div class="view" id="view" role="tabpanel" aria-labelledby={`tab-${name}`}>
      {name === 'list' ? (
        list
      ) : (
        <Pictures>
          {({ StepsView, TimeView, AllView }) =>
            name === 'steps' ? (
              <StepsView model={model} step={step} chosen={chosen} />
            ) : name === 'time' ? (
              <TimeView
                run={model.runId}
                model={model}
                isLive={isLive}
                positions={positions}
                chosen={chosen}
              />
            ) : (
              <AllView model={model} positions={positions} chosen={chosen} />
            )
          }
        </Pictures>
      )}
      {name === 'steps' && step !== '' ? list : null}
    </div>
  );
}

function Filters({
  model,
  within,
}: {
  model: RunModel;
  /** The modules of the selected step. */
  within: readonly number[] | undefined;
}) {
  // Subscribe to changes explicitly, because the model is mutated in place.
  void changes.value;
  const state = query('state');
  const step = query('step');
  return (
    <div class="filters" role="group" aria-label="Module filters">
      {within === undefined ? null : (
        <button
          type="button"
          class="step"
          aria-pressed
          onClick={() => setQuery({ step: '' }, true)}
        >
          {within.length === 1
            ? titleOf(model, step)
            : `${groupName(step)} × ${grouped(within.length)}`}{' '}
          <span aria-hidden="true">✕</span>
        </button>
      )}
      {states
        .filter((one) => model.counts[one] > 0 || one === state)
        .map((one) => (
          <button
            key={one}
            type="button"
            aria-pressed={state === one}
            onClick={() => setQuery({ state: state === one ? '' : one })}
          >
            <Badge state={one} count={model.counts[one]} />
          </button>
        ))}
      <input
        type="search"
        aria-label="Search modules by name"
        placeholder="Search modules"
        value={query('find')}
        onInput={(event) => setQuery({ find: event.currentTarget.value })}
      />
      {viewName() === 'list' ? (
        <select
          aria-label="Sort order"
          value={query('order')}
          onChange={(event) => setQuery({ order: event.currentTarget.value })}
        >
          {Object.entries(orders).map(([order, words]) => (
            <option key={order} value={order}>
              {words}
            </option>
          ))}
        </select>
      ) : null}
    </div>
  );
}

function Head({
  run,
  model,
  cleansUp,
}: {
  run: RunSummaryJson;
  model: RunModel;
  cleansUp: boolean;
}) {
  void changes.value;
  const { name, shortId, paused } = run;
  return (
    <header class="run-head">
      <div class="row">
        <h1>
          {name} <code>{shortId}</code>
        </h1>
        <Badge state={paused === null ? stateOfRun(run) : 'paused'} />
        <span class="soft">
          {lengthOf(run, now.value)}
          {run.phase === 'running' ? <TimeLeft key={run.runId} run={run.runId} /> : null}
        </span>
        <Actions run={run} cleansUp={cleansUp} />
      </div>
      <Bar counts={model.counts} />
      <Reason run={run} />
    </header>
  );
}

const refused = signal('');
/**
 * The ID of the run that was cancelled from this page and is still cleaning up. It lets the button
 * show "Cancel cleanup" before the run's data is fetched again.
 */
const cancelled = signal('');
/**
 * The ID of the run for which a request, such as cancel or pause, is awaiting its response. It is
 * '' if there is none.
 */
let asked = '';

function Actions({ run, cleansUp }: { run: RunSummaryJson; cleansUp: boolean }) {
  const { runId, finishedAt, phase, paused } = run;
  const cancelText = cleansUp || cancelled.value === runId ? 'Cancel cleanup' : 'Cancel';
  const act =
    (verb: string, body?: unknown) =>
    async (event: MouseEvent): Promise<void> => {
      // Ignore double clicks and clicks during a pending request, because a second cancel would
      // also abort the cleanup.
      if (event.detail > 1 || asked === runId) return;
      asked = runId;
      refused.value = '';
      try {
        const answer = (await write(`runs/${runId}:${verb}`, body, cancelText)) as RunSummaryJson;
        if (verb === 'rerun') go(`/runs/${answer.runId}`);
        if (verb === 'cancel' && answer.finishedAt === null) cancelled.value = runId;
      } catch (error) {
        refused.value = error instanceof Error ? error.message : String(error);
      }
      asked = '';
    };
  return (
    <span class="actions">
      {finishedAt === null ? (
        <>
          {paused === null ? (
            <button type="button" onClick={act('pause')}>
              Pause
            </button>
          ) : (
            <button type="button" onClick={act('resume')}>
              Resume
            </button>
          )}
          <button type="button" class="danger" onClick={act('cancel')}>
            {cancelText}
          </button>
        </>
      ) : (
        <>
          {phase === 'succeeded' ? null : (
            <button type="button" onClick={act('rerun', { failedOnly: true })}>
              Rerun failed
            </button>
          )}
          <button type="button" onClick={act('rerun')}>
            Rerun all
          </button>
          <Link class="button" to={`/new?from=${runId}`}>
            Edit and rerun
          </Link>
          <a class="button" href={`/api/v1/runs/${runId}/files?layout=final`} download>
            Download results
          </a>
          <a class="button" href={`/api/v1/runs/${runId}/files`} download>
            Download all artifacts
          </a>
        </>
      )}
      <Link to={`/simulator?run=${runId}`}>Simulate</Link>
      {refused.value === '' ? null : (
        <span role="alert" class="reason">
          {refused.value}
        </span>
      )}
    </span>
  );
}

/**
 * Explains why ready modules are not running. The explanation is always visible, because this is
 * the most common question about a run.
 */
function WaitingReasons({ run, model }: { run: string; model: RunModel }) {
  const explained = useQuery('kept', [run], WHY_EVERY_MS);
  if (explained === undefined || explained.groups.length === 0) return null;
  return (
    <section class="kept" aria-label="Why ready modules are not running">
      {explained.groups.slice(0, GROUPS_SHOWN).map(({ count, modules, summary }) => (
        <p key={summary}>
          <button
            type="button"
            class="link"
            onClick={() => setQuery({ module: modules[0] ?? '' }, true)}
          >
            {count === 1 ? titleOf(model, modules[0]!) : amount(count, 'ready module')}
          </button>
          : {summary}
        </p>
      ))}
    </section>
  );
}

function titleOf(model: RunModel, name: string): string {
  return model.titles[model.positionOf(name) ?? -1] ?? name;
}

/** Shows each group of failures with its last log lines. */
function Failures({ model }: { model: RunModel }) {
  const groups = model.failureGroups();
  if (groups.length === 0) return null;
  return (
    <section class="failures" aria-label="Failures">
      {groups.slice(0, GROUPS_SHOWN).map((group) => (
        <FailureOf key={group.first.module} model={model} group={group} />
      ))}
      {groups.length > GROUPS_SHOWN ? (
        <p class="soft">and {amount(groups.length - GROUPS_SHOWN, 'other failure')}</p>
      ) : null}
    </section>
  );
}

function FailureOf({ model, group }: { model: RunModel; group: FailureGroup }) {
  const { first, reason, modules, mayFail } = group;
  const name = model.names[first.module]!;
  const machines = [...new Set(modules.map((module) => model.nodeOf(module)))].filter(
    (node) => node !== '',
  );
  return (
    <article class={mayFail ? 'excused' : ''}>
      <h2>
        <span aria-hidden="true">✗</span>{' '}
        <button type="button" class="link" onClick={() => setQuery({ module: name }, true)}>
          {model.titles[first.module]}
        </button>
        {modules.length > 1 ? ` and ${modules.length - 1} more failed the same way` : ' failed'}
        {machines.length === 0 ? '' : ` on ${machines.join(', ')}`}
      </h2>
      <p>
        {first.error?.step === undefined ? null : `In step "${first.error.step}": `}
        {reason}
        {mayFail ? <span class="soft"> · allowed to fail</span> : null}
      </p>
      {first.error?.keptDirectory === undefined ? null : (
        <p class="soft">
          Working directory on {model.nodeOf(first.module)}:{' '}
          <code>{first.error.keptDirectory}</code>
        </p>
      )}
      {first.tail === '' ? null : <Lines lines={linesOf(first.tail).slice(-FAILURE_LINES)} />}
    </article>
  );
}
