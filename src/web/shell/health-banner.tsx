/** The banners that say what is wrong with the cluster, what still works and what to do. */
import type { ComponentChildren } from 'preact';
import { groupedCount, isOrAre } from '../../core/text/count.ts';
import { roughDuration } from '../../core/text/duration.ts';
import { splitDetails } from '../../core/text/health.ts';
import { formatList } from '../../core/text/list.ts';
import { capitalized } from '../../core/text/phrase.ts';
import { furtherFailures } from '../../core/text/tolerance.ts';
import type { StatusJson } from '../../http/views/cluster.ts';
import { isUnresponsive, nodes, now, status } from '../api/cluster.ts';
import { viewer } from '../api/viewer.ts';
import { write } from '../api/writes.tsx';
import { path } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { when } from '../ui/format.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { Banner } from '../ui/layout.tsx';
import { dismissed, health, lastSeen, returned } from './health-store.ts';
import { concernsOnlyTriggers, unconfirmed } from './health.ts';
import { isOnline } from '../nodes/node-status.ts';

/** These are all other nodes of a cluster of five. */
const OTHER_NODES_MAX = 4;

/** Appears on every page while its data is out of date. */
export function StaleBanner() {
  const { isStale, state, heading } = health.value;
  if (!isStale) return null;
  const others = isUnresponsive.value ? otherNodes() : [];
  return (
    <Banner
      state={state}
      title={heading}
      actions={
        others.length > 0 &&
        others.map(({ name, url }) => (
          <a key={url} class="button small" href={url}>
            Open on {name}
          </a>
        ))
      }
    >
      <HealthText />
    </Banner>
  );
}

/** Shows the sentences of the health report, and each suggested action on a line of its own. */
export function HealthText() {
  const { text, actions = [] } = health.value;
  return (
    <>
      <InlineCodeText text={text} />
      {actions.map((action) => (
        <span key={action} class="sub">
          <InlineCodeText text={action} />
        </span>
      ))}
    </>
  );
}

/**
 * Returns the addresses of this page on the other nodes. Some of them may have failed too, which the
 * page cannot find out.
 */
function otherNodes(): { readonly name: string; readonly url: string }[] {
  const loopback = /^https?:\/\/(?:127\.|localhost\b|\[::1\])/;
  return nodes.value
    .filter((node) => !node.self && isOnline(node))
    .flatMap(({ name, capabilities: { httpUrls = [] } }) => {
      const urls = httpUrls.filter((url) => /^https?:\/\//.test(url) && url !== location.origin);
      const found =
        urls.find((url) => !loopback.test(url)) ??
        (loopback.test(location.origin) ? urls[0] : undefined);
      return found === undefined
        ? []
        : { name, url: `${found}${location.pathname}${location.search}` };
    })
    .slice(0, OTHER_NODES_MAX);
}

/**
 * Renders nothing while the cluster is healthy. `major` selects the detailed form, and `actions`
 * replaces the usual buttons. `blocked` counts the queued modules that need an offline node.
 */
export function HealthBanner(props: {
  major?: boolean;
  blocked?: number;
  actions?: ComponentChildren;
}) {
  const { major, blocked = 0, actions } = props;
  const { isStale, state, heading } = health.value;
  const known = status.value;
  if (isStale || known === undefined) return null;
  if (heading === '') return <Returned />;
  if (heading === dismissed.value) return null;
  if (major && known.health.code === 'node-offline')
    return <Outage status={known} blocked={blocked} />;
  return (
    <Banner state={state} title={heading} actions={actions ?? <Actions status={known} />}>
      <HealthText />
    </Banner>
  );
}

function Returned() {
  if (returned.value === undefined) return null;
  const { name, offlineMs } = returned.value;
  return (
    <Banner state="succeeded" title={`${name} is back online`}>
      It was offline for {roughDuration(offlineMs)}.
    </Banner>
  );
}

export function ConfirmOff({ nodeId, name }: { nodeId: string; name: string }) {
  return (
    <Button
      class="small danger"
      role="admin"
      confirm={{
        title: `Is ${name} really off?`,
        text: 'Exclusive modules will stop waiting for it. If it is still running, they may run twice. Confirm only after you have checked the node itself.',
        action: 'It is off',
      }}
      done={`Confirmed that ${name} is off.`}
      onClick={() =>
        write('nodes/{node}:vouch', { node: nodeId, body: { by: viewer.value?.name } })
      }
    >
      Confirm {name} is off…
    </Button>
  );
}

function Actions({ status: known }: { status: StatusJson }) {
  const { code, offline } = known.health;
  const [absent] = unconfirmed(known, nodes.value);
  // The key closes an open dialog, which would otherwise confirm the next node instead.
  if (absent !== undefined) return <ConfirmOff key={absent.nodeId} {...absent} />;
  const only = offline.length === 1 ? offline[0] : undefined;
  return (
    <>
      {concernsOnlyTriggers(known) ? (
        <Button
          class="small"
          to={`/triggers?trigger=${encodeURIComponent(known.triggerProblems![0]!.trigger)}`}
        >
          View trigger
        </Button>
      ) : path.value === '/machines' ? null : (
        <Button
          class="small"
          to={only ? `/machines?machine=${encodeURIComponent(only.name)}` : '/machines'}
        >
          {only ? 'View node' : 'View nodes'}
        </Button>
      )}
      {code === 'node-offline' || code === 'degraded' ? (
        <Button class="small" onClick={() => (dismissed.value = health.value.heading)}>
          Dismiss
        </Button>
      ) : null}
    </>
  );
}

function Outage({ status: known, blocked }: { status: StatusJson; blocked: number }) {
  const report = known.health;
  const [working, ...remedies] = splitDetails(report.details).sentences;
  const lost = nodes.value.filter(({ nodeId }) =>
    report.offline.some((one) => one.nodeId === nodeId),
  );
  const slots = lost.reduce((sum, { capabilities }) => sum + capabilities.slots, 0);
  const gpus = lost.reduce(
    (sum, { capabilities }) => sum + (capabilities.gpuDevices?.length ?? 0),
    0,
  );
  const capacity = [
    slots > 0 && groupedCount(slots, 'slot'),
    gpus > 0 && groupedCount(gpus, 'GPU'),
  ].filter((part) => part !== false);
  const seenAt = lost.length === 1 ? lastSeen(lost[0]!) : undefined;
  return (
    <section class="banner major bad">
      <StatusIcon state="offline" class="large" label="" />
      <div>
        <h2>{report.summary}</h2>
        {seenAt === undefined ? null : (
          <span class="soft">
            Last seen at {when(seenAt, now.value)}, {roughDuration(now.value - seenAt)} ago
          </span>
        )}
      </div>
      <div class="actions">
        <Actions status={known} />
      </div>
      <dl>
        <div>
          <dt>Still working</dt>
          <dd>{working}</dd>
        </div>
        <div>
          <dt>Affected</dt>
          <dd>
            {capacity.length === 0
              ? ''
              : `${formatList(capacity)} ${isOrAre(slots + gpus)} unavailable. `}
            {blocked > 0 && `${groupedCount(blocked, 'queued module')} cannot run elsewhere. `}
            {capitalized(furtherFailures(known.lossesTolerated))}.
          </dd>
        </div>
        <div>
          <dt>What to do</dt>
          <dd>
            <InlineCodeText text={remedies.join(' ')} />
          </dd>
        </div>
      </dl>
    </section>
  );
}

/** Returns the sentence about fault tolerance that the Nodes page shows, or '' if unhealthy. */
export function healthSentence(): string {
  return health.value.state === 'online' ? health.value.text : '';
}
