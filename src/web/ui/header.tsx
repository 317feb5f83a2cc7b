/** The line on top of every view: whether the cluster is well, or what it lacks. */
import type { StatusJson } from '../../io/http/views/cluster.ts';
import { isSilent, nodes, now, silentSince, status } from '../api/cluster.ts';
import { overlay } from './keys.ts';
import { pages } from '../pages.ts';
import { Link } from './components.tsx';
import { amount, duration } from './format.ts';

/** Without a majority for longer than this, it is not an election. */
const ELECTION_MS = 3000;

export function Top() {
  const { tone, text } = sentence();
  return (
    <header class="top">
      <Link to="/" class="home">
        Skein
      </Link>
      <p role="status" class={`cluster ${tone}`}>
        {text}
      </p>
      <nav aria-label="Views">
        {pages.map(([to, name]) => (
          <Link key={to} to={to}>
            {name}
          </Link>
        ))}
        <button type="button" class="link" onClick={() => (overlay.value = 'find')}>
          Find <kbd aria-hidden="true">/</kbd>
        </button>
      </nav>
    </header>
  );
}

function sentence(): { readonly tone: 'good' | 'warn' | 'bad'; readonly text: string } {
  const known = status.value;
  if (isSilent.value) {
    const others = nodes.value.filter(({ self, state }) => !self && state !== 'dead');
    const elsewhere =
      others.length === 0
        ? ''
        : ` ${others.map(({ name }) => name).join(' and ')} may go on without it.`;
    const where =
      known === undefined ? 'The node' : `The node ${known.node.name}, which shows this page,`;
    return {
      tone: 'bad',
      text: `✗ ${where} has not answered for ${duration(Math.max(1000, now.value - silentSince.value))}: what you see is old.${elsewhere}`,
    };
  }
  if (known === undefined) return { tone: 'warn', text: 'Asking the node …' };
  return clusterSentence(known);
}

function clusterSentence(known: StatusJson): ReturnType<typeof sentence> {
  const { leader, quorum, voters, lossesTolerated, advice, slots, nodes: count } = known;
  const { asOf, queuePaused } = known;
  const missing = voters.filter(({ alive }) => !alive).map(({ name }) => name);
  if (!quorum) {
    const silentMs = asOf === undefined ? 0 : now.value - Date.parse(asOf);
    if (silentMs < ELECTION_MS)
      return { tone: 'bad', text: '✗ Nobody leads at the moment: an election is under way.' };
    const who =
      missing.length === 0
        ? ''
        : ` ${missing.join(' and ')} ${missing.length === 1 ? 'does' : 'do'} not answer.`;
    return {
      tone: 'bad',
      text: `✗ ${known.node.name}, which shows this page, has heard no majority for ${duration(silentMs)}: what you see is of then.${who}`,
    };
  }
  const parts = [
    `${leader} leads`,
    amount(count, 'machine'),
    advice,
    `${slots.used} of ${amount(slots.total, 'slot')} busy`,
    ...(missing.length === 0 ? [] : [`${missing.join(' and ')} missing`]),
    ...(queuePaused === null ? [] : ['the queue is paused']),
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
