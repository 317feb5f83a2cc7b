/** The header of every page, with the cluster's health and the navigation bar. */
import type { StatusJson } from '../../io/http/views/cluster.ts';
import { isUnresponsive, nodes, now, unresponsiveSince, status } from '../api/cluster.ts';
import { overlay } from './keys.ts';
import { pages } from '../pages.ts';
import { Link } from './components.tsx';
import { amount, duration } from './format.ts';

/**
 * For this long after the quorum is lost, the header reports an election in progress. After that it
 * reports the loss of quorum.
 */
const ELECTION_MS = 3000;

export function Header() {
  const { tone, text } = sentence();
  return (
    <header class="top">
      <Link to="/" class="home">
        Skein
      </Link>
      <p role="status" class={`cluster ${tone}`}>
        {text}
      </p>
      <nav aria-label="Main">
        {pages.map(([to, name]) => (
          <Link key={to} to={to}>
            {name}
          </Link>
        ))}
        <button type="button" class="link" onClick={() => (overlay.value = 'find')}>
          Search <kbd aria-hidden="true">/</kbd>
        </button>
      </nav>
    </header>
  );
}

function sentence(): { readonly tone: 'good' | 'warn' | 'bad'; readonly text: string } {
  const known = status.value;
  if (isUnresponsive.value) {
    const others = nodes.value.filter(({ self, state }) => !self && state !== 'dead');
    const elsewhere =
      others.length === 0
        ? ''
        : ` ${others.map(({ name }) => name).join(' and ')} may still be running.`;
    const where = known === undefined ? 'This node' : `This node (${known.node.name})`;
    return {
      tone: 'bad',
      text: `✗ ${where} has not responded for ${duration(Math.max(1000, now.value - unresponsiveSince.value))}. The data shown is stale.${elsewhere}`,
    };
  }
  if (known === undefined) return { tone: 'warn', text: 'Connecting…' };
  return clusterSentence(known);
}

function asSentence(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

function clusterSentence(known: StatusJson): ReturnType<typeof sentence> {
  const { leader, quorum, voters, lossesTolerated, advice, slots, nodes: count } = known;
  const { asOf, queuePaused, health } = known;
  const missing = voters.filter(({ alive }) => !alive).map(({ name }) => name);
  if (!quorum) {
    const silentMs = asOf === undefined ? 0 : now.value - Date.parse(asOf);
    if (silentMs < ELECTION_MS)
      return { tone: 'bad', text: '✗ No leader. An election is in progress.' };
    if (health?.code === 'no-quorum' && health.offline.length > 0)
      return {
        tone: 'bad',
        text: `✗ ${asSentence(health.summary)} This node (${known.node.name}) lost quorum ${duration(silentMs)} ago. The data shown is from that time.`,
      };
    const who =
      missing.length === 0
        ? ''
        : ` ${missing.join(' and ')} ${missing.length === 1 ? 'is' : 'are'} not responding.`;
    return {
      tone: 'bad',
      text: `✗ This node (${known.node.name}) lost quorum ${duration(silentMs)} ago. The data shown is from that time.${who}`,
    };
  }
  if (health?.severity === 'error') {
    const online = `${health.online} of ${amount(health.online + health.offline.length, 'node')} online`;
    const paused = queuePaused === null ? '' : ' · queue paused';
    return { tone: 'bad', text: `✗ ${health.summary} · Leader: ${leader} · ${online}${paused}` };
  }
  const parts = [
    `Leader: ${leader}`,
    amount(count, 'node'),
    advice,
    `${slots.used} of ${amount(slots.total, 'slot')} busy`,
    ...(missing.length === 0 ? [] : [`${missing.join(' and ')} unreachable`]),
    ...(queuePaused === null ? [] : ['queue paused']),
  ];
  const isWarning =
    missing.length > 0 ||
    queuePaused !== null ||
    (count > 1 && (lossesTolerated === 0 || (known.replication?.singleCopyFiles ?? 0) > 0));
  return {
    tone: isWarning ? 'warn' : 'good',
    text: `${isWarning ? '!' : '●'} ${parts.join(' · ')}`,
  };
}
