/** Shows a run's failures with their last log lines, grouped by cause and earliest first. */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { grouped, groupedCount } from '../../../core/text/count.ts';
import { Lines } from '../../logs/log-lines.tsx';
import { excerptOf } from '../../logs/log-text.ts';
import { Button } from '../../ui/button.tsx';
import { Link } from '../../ui/components.tsx';
import { copyText } from '../../ui/copy.ts';
import { StatusIcon } from '../../ui/icon.tsx';
import type { RunModel } from '../run-model.ts';
import { failureGroups, type FailureGroup } from './failure-groups.ts';
import { ModuleLink } from './module-link.tsx';

const LINES_SHOWN = 12;
const GROUPS_SHOWN = 3;
/** The number of other modules with the same error that are named. */
const OTHERS_SHOWN = 3;

export function Failures({ model }: { model: RunModel }) {
  const showsAll = useSignal(false);
  const groups = failureGroups(model);
  const shown = showsAll.value ? groups : groups.slice(0, GROUPS_SHOWN);
  const { failed } = model.counts;
  // The table reports the logs of only so many failures.
  const isPartial = groups.length > 0 && failed > model.failures.size;
  return (
    <>
      {shown.map((group, index) => (
        <Failure
          key={group.first.module}
          model={model}
          group={group}
          isFirst={index === 0 && failed > 1 && !isPartial && !group.mayFail}
        />
      ))}
      {shown.length < groups.length || isPartial ? (
        <p class="row roomy">
          {shown.length < groups.length ? (
            <Button onClick={() => (showsAll.value = true)}>
              Show {groupedCount(groups.length - shown.length, 'more cause')}
            </Button>
          ) : null}
          <Link class="link" to={`/runs/${model.runId}?tab=modules&state=failed`}>
            List all {groupedCount(failed, 'failed module')}
          </Link>
        </p>
      ) : null}
    </>
  );
}

function Failure(props: { model: RunModel; group: FailureGroup; isFirst: boolean }) {
  const { model, group, isFirst } = props;
  const { first, reason, modules, mayFail } = group;
  const log = useRef<HTMLDivElement>(null);
  const nodes = [...new Set(modules.map((module) => model.nodeOf(module)))].filter(Boolean);
  const others = modules.slice(1);
  /** Items of the heading's module are named by their values alone. */
  const shortTitle = (module: number): string => {
    const title = model.titles[module]!;
    const isSibling = model.itemOf[module] === model.itemOf[first.module];
    return (isSibling && / \((.+)\)$/.exec(title)?.[1]) || title;
  };
  const step = first.error?.step;
  // The problems of a pipeline file quote its lines, and mark a column below each.
  const problems = first.error?.code === 'PIPELINE_INVALID' ? first.error.message : '';
  const why = problems === '' ? reason : 'The pipeline could not start';
  const facts = [
    isFirst ? 'First failure' : '',
    `${why}${step === undefined || reason.includes(step) ? '' : ` in “${step}”`}`,
    nodes.length === 0 ? '' : `On ${nodes.join(', ')}`,
    mayFail ? 'Allowed to fail' : '',
  ];
  return (
    <section class="card failure">
      <header class="card-head">
        <StatusIcon state={mayFail ? 'warning' : 'failed'} label="Failed" />
        <div class="grow">
          <h2>
            <ModuleLink class="" name={model.names[first.module]!}>
              {model.titles[first.module]}
            </ModuleLink>
          </h2>
          <span class="sub">
            {facts.filter(Boolean).join(' · ')}
            {others.slice(0, OTHERS_SHOWN).map((module, index) => (
              <span key={module}>
                {index === 0 ? ' · Same error in ' : ', '}
                <ModuleLink name={model.names[module]!}>{shortTitle(module)}</ModuleLink>
              </span>
            ))}
            {others.length > OTHERS_SHOWN
              ? ` and ${grouped(others.length - OTHERS_SHOWN)} more`
              : ''}
          </span>
          {first.error?.keptDirectory === undefined ? null : (
            <span class="sub">
              Working directory on {model.nodeOf(first.module)}:{' '}
              <code>{first.error.keptDirectory}</code>
            </span>
          )}
        </div>
        {first.tail === '' ? null : (
          <Button
            class="square quiet small optional"
            icon="copy"
            label="Copy these lines"
            done="Copied"
            onClick={() => {
              if (!copyText(log.current!)) throw new Error('The browser refused to copy.');
            }}
          />
        )}
        <ModuleLink class="button small optional" name={model.names[first.module]!}>
          {first.tail === '' ? 'Open module' : 'Open full log'}
        </ModuleLink>
      </header>
      {problems === '' ? null : <Lines lines={excerptOf(problems, Infinity)} />}
      {first.tail === '' ? null : (
        <div ref={log}>
          <Lines lines={excerptOf(first.tail, LINES_SHOWN)} />
        </div>
      )}
    </section>
  );
}
