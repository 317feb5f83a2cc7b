/** The cards for the selected node: what it is doing, and what its failure would cost. */
import { buildText } from '../../core/lib/build-text.ts';
import { isNotice } from '../../core/lib/node-condition.ts';
import { roughDuration } from '../../core/text/duration.ts';
import { linkTexts } from '../../core/text/link.ts';
import { capitalized } from '../../core/text/phrase.ts';
import { shortSize } from '../../core/text/size.ts';
import type { NodeJson } from '../../http/views/cluster.ts';
import { status } from '../api/cluster.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { StatusIcon } from '../ui/icon.tsx';
import { Card, Empty } from '../ui/layout.tsx';
import type { Consequence } from './failure-cost.ts';
import { NodeModules } from './node-modules.tsx';
import { currentStatus, NodeButtons } from './node-state.tsx';
import { hostOf, isOnline, systemName } from './node-status.ts';
import { NodeUsage } from './node-usage.tsx';
import { isSharePath } from '../../core/cell/spec/shares/share-path.ts';
import { shareTexts } from '../../core/text/shares.ts';

export function NodeCard({ node, onWorkChange }: { node: NodeJson; onWorkChange: () => void }) {
  const { nodeId, name, capabilities, troubles = [] } = node;
  const { state, text } = currentStatus(node);
  return (
    <section class="card" aria-label={name}>
      <header class="card-head">
        <StatusIcon state={state} label={text} />
        <h2 class="clip">{name}</h2>
        <span class="muted small clip desktop-only">{capabilities.cpuModel}</span>
        <div class="row push">
          <NodeButtons node={node} />
        </div>
      </header>
      {isOnline(node) ? (
        <>
          {troubles.map((condition) => (
            <p
              key={condition.code}
              class={`node-condition ${isNotice(condition) ? 'run' : 'warn'}`}
            >
              <StatusIcon state={isNotice(condition) ? 'info' : 'warning'} />
              <span class="grow">
                <InlineCodeText text={capitalized(condition.text)} />
              </span>
              <span class="soft small num">for {roughDuration(condition.forMs)}</span>
            </p>
          ))}
          <NodeUsage node={node} />
          <NodeModules nodeId={nodeId} onChange={onWorkChange} />
        </>
      ) : (
        <Empty icon={node.asleep ? 'moon' : 'nodes'} title={text}>
          {node.asleep
            ? 'It went to sleep because it had no work, and rejoins when it wakes.'
            : status.value?.health.leftOut?.includes(node.name)
              ? 'The cluster key was rotated without it, so it must join again.'
              : 'It rejoins automatically when it is back.'}
        </Empty>
      )}
      <Facts node={node} />
    </section>
  );
}

function Facts({ node }: { node: NodeJson }) {
  const { labels, tools, functions, gpuDevices = [], os, arch } = node.capabilities;
  const facts = {
    Labels: Object.entries(labels).map(([key, value]) => (value === '' ? key : `${key}=${value}`)),
    GPUs: gpuDevices.map(({ name, memory }, at) =>
      [
        name,
        memory > 0 && shortSize(memory),
        isOnline(node) && node.gpusUsed?.includes(at) && 'in use',
      ]
        .filter(Boolean)
        .join(' · '),
    ),
    // Tools named `skein:…` are internal feature flags.
    Tools: Object.entries(tools)
      .filter(([tool]) => !tool.startsWith('skein:') && !isSharePath(tool))
      .map(([tool, version]) => `${tool} ${version}`),
    Shares: shareTexts(node.capabilities),
    Functions: functions,
    Network: linkTexts(node),
    System: [
      os && `${systemName(os)} ${arch}`,
      node.version && `Skein ${buildText(node)}`,
      hostOf(node.addresses),
      node.capabilities.partTime ? 'Part-time' : '',
      node.capabilities.roaming ? 'Roaming' : '',
      node.capabilities.temporary ? 'Temporary' : '',
    ].filter((text) => text !== ''),
  };
  return (
    <dl class="facts card-body ruled">
      {Object.entries(facts)
        .filter(([, tags]) => tags.length > 0)
        .map(([title, tags]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>
              {tags.map((tag, at) => (
                <span key={at} class="tag clip" title={tag}>
                  {tag}
                </span>
              ))}
            </dd>
          </div>
        ))}
    </dl>
  );
}

export function FailureCard({
  node: { nodeId, name },
  cost,
  error,
}: {
  node: NodeJson;
  cost: readonly Consequence[] | undefined;
  error: string;
}) {
  return (
    <Card
      title={`If ${name} failed now`}
      actions={
        <Button class="small" icon="flask" to={`/simulator?kill=${encodeURIComponent(nodeId)}`}>
          Open in simulator
        </Button>
      }
    >
      {cost === undefined ? (
        <p class="card-body muted">{error === '' ? 'Loading…' : `No prediction: ${error}`}</p>
      ) : (
        <ul class="list roomy" aria-label="Consequences">
          {cost.map(({ state, title, note }) => (
            <li key={title}>
              <StatusIcon state={state} label="" />
              <p class="grow">
                <b>{title}</b>
                <span class="note">{note}</span>
              </p>
            </li>
          ))}
        </ul>
      )}
    </Card>
  );
}
