/** The buttons that pause, cancel and rerun a run, and the menu of its other actions. */
import { signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { groupedCount } from '../../core/text/count.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { apiUrl } from '../api/api.ts';
import { write, rebuild, rerun } from '../api/writes.tsx';
import { pipelinePath } from '../pages.ts';
import { Button } from '../ui/button.tsx';
import { Icon } from '../ui/icon.tsx';
import { toast } from '../ui/toasts.tsx';
import { setKept } from './run-store.ts';
import { runTitle } from '../../core/text/run-title.ts';

/**
 * The ID of the run that was cancelled from this page and is still cleaning up. It lets the button
 * show "Cancel cleanup" before the run's data is fetched again.
 */
const cancelled = signal('');

export function RunActions({ run, cleansUp }: { run: RunSummaryJson; cleansUp: boolean }) {
  const { runId, finishedAt, phase, paused, rebuildRef } = run;
  const isCleaning = cleansUp || cancelled.value === runId;
  const cancelText = isCleaning ? 'Cancel cleanup' : 'Cancel run';
  const act = (verb: 'pause' | 'resume' | 'cancel') => async (): Promise<void> => {
    const answer = await write(`runs/{run}:${verb}`, { run: runId }, cancelText);
    if (verb === 'cancel' && answer.finishedAt === null) cancelled.value = runId;
  };
  const menu = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    const close = ({ target }: Event): void => {
      // Closing the menu would hide a dialog inside it.
      const isAsking = (target as Element).closest('.asks') !== null;
      if (!isAsking && !menu.current!.firstElementChild!.contains(target as Node))
        menu.current!.open = false;
    };
    addEventListener('click', close);
    return () => removeEventListener('click', close);
  }, []);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape' || !menu.current!.open || menu.current!.querySelector('dialog'))
      return;
    event.preventDefault();
    menu.current!.open = false;
    menu.current!.querySelector('summary')!.focus();
  };
  const isSuccess = phase === 'succeeded';
  /** These buttons move into the menu when the page is narrow. */
  const secondary = (look: string) =>
    finishedAt === null || rebuildRef ? null : (
      <>
        {run.git?.event === undefined && run.command === undefined && (
          <Button class={look} role="runner" to={`/new?from=${runId}`}>
            Edit and rerun
          </Button>
        )}
        {isSuccess ? null : (
          <Button
            class={look}
            role="runner"
            done="Started a new run with the original code"
            onClick={() => rerun(runId)}
          >
            Rerun all
          </Button>
        )}
      </>
    );
  return (
    <div class="actions">
      {secondary('optional')}
      {finishedAt === null ? (
        <>
          <Button
            role="runner"
            icon={paused === null ? 'pause' : 'play'}
            done={paused === null ? 'Paused. Running modules will finish.' : 'Resumed'}
            onClick={act(paused === null ? 'pause' : 'resume')}
          >
            {paused === null ? 'Pause' : 'Resume'}
          </Button>
          <Button
            class="danger"
            role="runner"
            confirm={{
              title: isCleaning ? 'Cancel the cleanup?' : `Cancel ${runTitle(run)} ${run.shortId}?`,
              text: isCleaning
                ? 'The cleanup modules are stopped before they finish.'
                : 'Running modules are stopped, and only cleanup modules still start.',
              action: cancelText,
            }}
            done="Cancelled"
            onClick={act('cancel')}
          >
            {cancelText}
          </Button>
        </>
      ) : rebuildRef ? (
        <Button role="runner" onClick={() => rebuild(run.trigger!.name, rebuildRef)}>
          Run latest commit
        </Button>
      ) : (
        <Button
          class="primary"
          role="runner"
          done="Started a new run with the original code"
          onClick={() => rerun(runId, isSuccess ? undefined : { failedOnly: true })}
        >
          {isSuccess ? 'Rerun all' : 'Rerun failed'}
        </Button>
      )}
      <details class="run-menu" ref={menu} onKeyDown={onKeyDown}>
        <summary class="button square" aria-label="More actions">
          <Icon name="more" />
        </summary>
        <div>
          {secondary('quiet narrow-only')}
          {finishedAt === null || rebuildRef ? null : (
            <>
              <a
                class="button quiet"
                href={apiUrl('runs/{run}/files', {
                  run: runId,
                  layout: 'final',
                  suffix: 'results',
                })}
                download
              >
                Download results
              </a>
              <a class="button quiet" href={apiUrl('runs/{run}/files', { run: runId })} download>
                Download all artifacts
              </a>
              <Button
                class="quiet"
                role="runner"
                done="Started a new run with the original code"
                onClick={() => rerun(runId, { noCache: true })}
              >
                Rerun without cache
              </Button>
              <KeepButton run={run} />
            </>
          )}
          <Button class="quiet" to={pipelinePath(run.name)}>
            All runs of this pipeline
          </Button>
          <Button class="quiet" to={`/simulator?run=${runId}`}>
            Open in the simulator
          </Button>
        </div>
      </details>
    </div>
  );
}

function KeepButton({ run: { runId, kept } }: { run: RunSummaryJson }) {
  const keep = async (): Promise<void> => {
    const answer = await write('runs/{run}:keep', { run: runId, body: {} });
    setKept(answer);
    if (answer.missingFiles)
      toast(
        `Kept, but ${groupedCount(answer.missingFiles, 'file')} had already expired`,
        'warning',
      );
    else toast('Kept with its logs and artifacts until it is released');
  };
  const release = async (): Promise<void> => {
    setKept(await write('runs/{run}:release', { run: runId }));
    toast(kept?.isDeleted ? 'Released and deleted' : 'Released. It expires like any other run.');
  };
  if (!kept)
    return (
      <Button class="quiet" role="runner" onClick={keep}>
        Keep this run
      </Button>
    );
  const confirm = {
    title: 'Release this run?',
    text: kept.isDeleted
      ? 'It was deleted on the other side of a partition, so releasing it deletes it now.'
      : 'If it is older than the retention period, its logs and artifacts are deleted now.',
    action: 'Release',
  };
  return (
    <Button class="quiet asks" role="runner" confirm={confirm} onClick={release}>
      Release this run
    </Button>
  );
}
