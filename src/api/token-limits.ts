/** Describes the limits of a token, for the CLI and the web UI. */
import { groupedCount } from '../core/text/count.ts';
import { roughDuration } from '../core/text/duration.ts';

/** The limits as the API shows them. */
interface Limits {
  readonly start?: readonly string[];
  readonly approve?: readonly string[];
  readonly params?: readonly string[];
  readonly expiresAt?: string | null;
  readonly requestsPerMinute?: number;
  readonly slots?: number;
}

/** Returns a text such as `start deploy; 4 slots; expires in 2 d`, or '' without limits. */
export function limitsText(limits: Limits | undefined, now: number): string {
  const { start, approve, params, expiresAt, requestsPerMinute, slots } = limits ?? {};
  const leftMs = Date.parse(expiresAt ?? '') - now;
  return [
    start?.length && `start ${start.join(', ')}`,
    params?.length && `set ${params.join(', ')}`,
    approve?.length && `approve ${approve.join(', ')}`,
    start?.length === 0 && approve?.length === 0 && 'no triggers',
    requestsPerMinute && `${groupedCount(requestsPerMinute, 'request')} a minute`,
    slots && groupedCount(slots, 'slot'),
    expiresAt && (leftMs > 0 ? `expires in ${roughDuration(leftMs)}` : 'expired'),
  ]
    .filter(Boolean)
    .join('; ');
}
