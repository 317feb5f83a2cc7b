/** The banner that explains a problem of the cluster. */
import { status } from '../api/cluster.ts';
import { Banner } from '../ui/layout.tsx';

/** Renders nothing while the cluster is healthy. Overview passes `major` for the detailed form. */
export function HealthBanner(_: { major?: boolean }) {
  const health = status.value?.health;
  if (health === undefined || health.severity === 'ok') return null;
  return (
    <Banner state={health.severity === 'error' ? 'offline' : 'warning'} title={health.summary}>
      {health.details.join(' ')}
    </Banner>
  );
}

/** Returns the sentence about fault tolerance that the Nodes page shows, or '' if unhealthy. */
export function healthSentence(): string {
  return status.value?.health?.severity === 'ok' ? status.value.advice : '';
}
