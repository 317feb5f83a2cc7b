/** The overview's cards for modules that wait for approval. */
import { useSignal } from '@preact/signals';
import { groupedCount } from '../../core/text/count.ts';
import { roughDuration } from '../../core/text/duration.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { now } from '../api/cluster.ts';
import { write } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { StatusIcon } from '../ui/icon.tsx';

const SHOWN = 5;

type Approval = NonNullable<RunSummaryJson['approvals']>[number];

export function Approvals({ runs }: { runs: readonly RunSummaryJson[] }) {
  // The oldest come first, so that a new approval never moves a button under the pointer.
  const all = runs
    .flatMap((run) => (run.approvals ?? []).map((approval) => ({ run, approval })))
    .toSorted((a, b) => Date.parse(a.approval.since!) - Date.parse(b.approval.since!));
  return (
    <>
      {all.slice(0, SHOWN).map(({ run, approval }) => (
        <ApprovalCard key={`${run.runId} ${approval.module}`} run={run} approval={approval} />
      ))}
      {all.length > SHOWN && (
        <p class="approval muted small">
          {groupedCount(all.length - SHOWN, 'more approval')} waiting
        </p>
      )}
    </>
  );
}

function ApprovalCard({ run, approval }: { run: RunSummaryJson; approval: Approval }) {
  const { module, message, expiresAt, approvers } = approval;
  const right = { to: 'approve', trigger: run.trigger?.name, approvers } as const;
  const comment = useSignal('');
  const encoded = encodeURIComponent(module);
  const target = { run: run.runId, module };
  const subject = `${module} in ${run.name} ${run.shortId}`;
  return (
    <section class="card ask approval" aria-label={`Approval of ${subject}`}>
      <header class="card-head">
        <StatusIcon state="approval" label="" />
        <h2>Approval needed</h2>
        {expiresAt !== null && (
          <span class="small push">
            Expires in {roughDuration(Date.parse(expiresAt) - now.value)}
          </span>
        )}
      </header>
      <div class="card-body stack tight">
        <p>
          <b dir="auto">{message || `Approve ${module}?`}</b>
          <span class="sub">
            <Link to={`/runs/${run.shortId}?module=${encoded}`} class="link">
              {run.name} {run.shortId}
            </Link>
            {' · '}
            {groupedCount(run.modules.succeeded, 'module')} succeeded
            {run.modules.failed > 0 && (
              <span class="toned bad"> · {run.modules.failed} failed</span>
            )}
          </span>
        </p>
        <div class="row">
          <Button
            class="primary small"
            role="runner"
            right={right}
            done={`Approved ${subject}`}
            onClick={() => write('runs/{run}/modules/{module}:approve', { ...target, body: {} })}
          >
            Approve
          </Button>
          <Button
            class="small danger"
            role="runner"
            right={right}
            done={`Rejected ${subject}`}
            confirm={{
              title: `Reject ${subject}?`,
              action: 'Reject',
              text: (
                <div class="stack tight">
                  <p>The module fails, and the answer cannot be changed.</p>
                  <label class="field">
                    <input
                      aria-label="Comment"
                      placeholder="Comment (optional)"
                      value={comment}
                      onInput={(event) => (comment.value = event.currentTarget.value)}
                    />
                  </label>
                </div>
              ),
            }}
            onClick={() =>
              write('runs/{run}/modules/{module}:reject', {
                ...target,
                body: { comment: comment.value },
              })
            }
          >
            Reject
          </Button>
        </div>
      </div>
    </section>
  );
}
