/** Shows the open waits of a run, and lets the user approve or reject. */
import { useSignal } from '@preact/signals';
import { groupedCount } from '../../../core/text/count.ts';
import { roughDuration } from '../../../core/text/duration.ts';
import type { RunSummaryJson } from '../../../http/views/runs.ts';
import { now } from '../../api/cluster.ts';
import { whyNot } from '../../api/viewer.ts';
import { write } from '../../api/writes.tsx';
import { Button } from '../../ui/button.tsx';
import { when } from '../../ui/format.ts';
import { StatusIcon } from '../../ui/icon.tsx';
import { Banner } from '../../ui/layout.tsx';
import type { RunModel, Wait } from '../run-model.ts';

const WAITS_SHOWN = 10;

export function Waits({ model, run }: { model: RunModel; run: RunSummaryJson }) {
  const waits = model.openWaits.sort(
    (a, b) => Number(b.kind === 'approval') - Number(a.kind === 'approval'),
  );
  return (
    <>
      {waits.slice(0, WAITS_SHOWN).map((wait) => {
        const name = model.names[wait.module]!;
        const endsAt = model.submittedAt + wait.endsAfterMs;
        if (wait.kind === 'approval') return <Approval key={name} model={model} wait={wait} />;
        const what =
          wait.kind === 'event'
            ? `for the event ${wait.event}`
            : `until ${when(endsAt, now.value)}`;
        return (
          <Banner key={name} state="pending" title={`${name} is waiting ${what}`}>
            <bdi>{wait.message}</bdi>{' '}
            {wait.kind === 'event' ? (
              <>
                Send it with{' '}
                <code>
                  skein runs signal {run.shortId} {wait.event}
                </code>
                . {expiryOf(model, wait)}
              </>
            ) : null}
          </Banner>
        );
      })}
      {waits.length > WAITS_SHOWN ? (
        <p class="muted">and {groupedCount(waits.length - WAITS_SHOWN, 'more wait')}</p>
      ) : null}
    </>
  );
}

function expiryOf({ submittedAt }: RunModel, { endsAfterMs }: Wait): string {
  return endsAfterMs < 0
    ? ''
    : `Expires in ${roughDuration(submittedAt + endsAfterMs - now.value)}`;
}

export function Approval({ model, wait }: { model: RunModel; wait: Wait }) {
  const [runId, name] = [model.runId, model.names[wait.module]!];
  const { approvers } = wait;
  const right = { to: 'approve', trigger: model.trigger, approvers } as const;
  const comment = useSignal('');
  const target = { run: runId, module: name };
  const answer = (verb: 'approve' | 'reject') => () =>
    write(`runs/{run}/modules/{module}:${verb}`, { ...target, body: { comment: comment.value } });
  return (
    <section class="card ask approval run-approval">
      <header class="card-head">
        <StatusIcon state="approval" label="" />
        <h2>Approval needed</h2>
        <span class="small push">{expiryOf(model, wait)}</span>
      </header>
      <div class="card-body row wrap">
        <p>
          <b dir="auto">{wait.message || `Approve ${name}?`}</b>
          <span class="sub">
            The module <code>{name}</code> is waiting for an answer
            {approvers && ` from ${approvers.join(' or ')}`}.
          </span>
        </p>
        <label class="field">
          <input
            aria-label={`Comment on ${name}`}
            placeholder="Comment (optional)"
            disabled={whyNot('runner', right) !== ''}
            onInput={(event) => (comment.value = event.currentTarget.value)}
          />
        </label>
        <Button
          class="primary"
          role="runner"
          right={right}
          done={`Approved ${name}`}
          onClick={answer('approve')}
        >
          Approve
        </Button>
        <Button
          class="danger"
          role="runner"
          right={right}
          confirm={{
            title: `Reject ${name}?`,
            text: 'The module fails, and the answer cannot be changed.',
            action: 'Reject',
          }}
          done={`Rejected ${name}`}
          onClick={answer('reject')}
        >
          Reject
        </Button>
      </div>
    </section>
  );
}
