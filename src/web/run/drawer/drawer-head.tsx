/** The header of the module drawer: the module's name, its result and its key figures. */
import { shortDuration } from '../../../core/text/duration.ts';
import { memoryCell } from '../../../core/text/usage.ts';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { now } from '../../api/cluster.ts';
import { setQuery } from '../../route.ts';
import { Button } from '../../ui/button.tsx';
import { Fact, InlineCodeText, Link } from '../../ui/components.tsx';
import { clock } from '../../ui/format.ts';
import { statuses, StatusIcon } from '../../ui/icon.tsx';
import { useMatrixKeys } from '../graph/matrix-keys.ts';
import { Approval } from '../graph/waits.tsx';
import { statusOf } from '../module-status.ts';
import { stateOf, type RunModel } from '../run-model.ts';
import { changes } from '../run-store.ts';
import { Progress, WaitingReason } from './notices.tsx';
import { hasLiveTimes } from '../run-store.ts';

export function closeDrawer(): void {
  setQuery({ module: '', pane: '', service: '' }, true);
}

export function CloseButton() {
  return <Button class="square quiet small" icon="close" label="Close" onClick={closeDrawer} />;
}

export function DrawerHead({
  model,
  position,
  module,
  attempts,
}: {
  model: RunModel;
  position: number;
  module: ModuleJson | undefined;
  /** The maximum number of attempts, if it is known. */
  attempts: number | undefined;
}) {
  void changes.value;
  const [name, title, phase] = [
    model.names[position]!,
    model.titles[position]!,
    model.phases[position]!,
  ];
  const state = stateOf(phase);
  const status = statusOf(model, position);
  const [, tone, word] = statuses[status];
  const parent = model.names[model.itemOf[position]!];
  const item = parent === undefined || title === name ? '' : title.slice(parent.length + 2, -1);
  const [node, startedAt, attempt] = [
    model.nodeOf(position),
    model.startedAt[position]!,
    model.attempts[position]!,
  ];
  const length =
    state === 'running' && startedAt !== 0 && hasLiveTimes.value
      ? Math.floor((now.value - startedAt) / 1000) * 1000
      : model.durations[position]!;
  const { exitCode = null, error, note = '', requiresAdvice = [] } = module ?? {};
  const hasExitCode = state === 'failed' && (exitCode ?? 0) !== 0;
  // The exit code already says what a message that only repeats it would say.
  const message =
    hasExitCode && /exit code \d+$/.test(error?.message ?? '') ? '' : (error?.message ?? note);
  const values = item === '' ? [] : item.split(', ');
  const keys = useMatrixKeys(model, values.length > 1)?.get(name);
  const isWaiting = state === 'waiting' || state === 'ready';
  return (
    <header class="drawer-head">
      <div class="row top">
        <StatusIcon state={status} class="large" label="" />
        <h2 class="grow" id="module" aria-label={title} title={name}>
          <bdi>{item === '' ? title : parent}</bdi>
          {values.map((value, at) => (
            <span key={at} class="param">
              {keys?.length === values.length ? <i>{keys[at]}=</i> : null}
              <bdi>{value}</bdi>
            </span>
          ))}
        </h2>
        {state === 'failed' && model.counts.failed > 1 ? (
          <OtherFailures model={model} position={position} />
        ) : null}
        <CloseButton />
      </div>
      <dl class="facts">
        <Fact name={isWaiting || state === 'running' ? 'Status' : 'Result'}>
          <span class={`toned ${tone}`}>{hasExitCode ? `Exit code ${exitCode}` : word}</span>
        </Fact>
        <Fact name="Node">
          {node !== '' && (
            <Link class="link" to={`/machines?machine=${encodeURIComponent(node)}`}>
              {node}
            </Link>
          )}
        </Fact>
        <Fact name="Started" class="desktop-only">
          {startedAt !== 0 && clock(startedAt, true)}
        </Fact>
        <Fact name="Duration">{length > 0 && shortDuration(length)}</Fact>
        <Fact name="Attempt">
          {attempt > 0 &&
            startedAt !== 0 &&
            (attempts === undefined ? attempt : `${attempt} of ${attempts}`)}
        </Fact>
        <Fact name="Peak memory" class="desktop-only">
          {memoryCell(module ?? {}) || false}
        </Fact>
      </dl>
      {status === 'approval' ? (
        <Approval model={model} wait={model.waitOf(position)!} />
      ) : isWaiting ? (
        <WaitingReason key={state} run={model.runId} module={name} />
      ) : state === 'running' ? (
        <Progress run={model.runId} module={name} />
      ) : message === '' ? null : (
        <p class={`drawer-notice ${state === 'failed' ? 'bad' : 'idle'}`}>
          <InlineCodeText text={message} />
        </p>
      )}
      {requiresAdvice.length === 0 ? null : (
        <div class="drawer-notice idle">
          {requiresAdvice.map((advice) => (
            <p key={advice}>
              <InlineCodeText text={`${module?.item ? 'Items' : 'This module'} ${advice}.`} />
            </p>
          ))}
        </div>
      )}
    </header>
  );
}

function OtherFailures({ model, position }: { model: RunModel; position: number }) {
  const go = (step: number): void => {
    const failed = model.matching({ text: '', state: 'failed' });
    const next = failed.at((failed.indexOf(position) + step) % failed.length)!;
    setQuery({ module: model.names[next]! }, true);
  };
  const look = 'square quiet small desktop-only';
  return (
    <>
      <Button class={look} icon="up" label="Previous failure" onClick={() => go(-1)} />
      <Button class={look} icon="down" label="Next failure" onClick={() => go(1)} />
    </>
  );
}
