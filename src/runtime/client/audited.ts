/** Attaches audit entries to writes, so that one log entry commits both. */
import type { Change } from '../../records/access.ts';
import type { WriteOptions } from '../api/requests.ts';

/** Returns a request with its audit entry. Of the writes of one operation, only one may have it. */
export function audited<const Request extends object>(
  request: Request,
  { audit }: WriteOptions,
): Request & { readonly audit?: Change } {
  return audit === undefined ? request : { ...request, audit: audit() };
}

/** Names the target of the audit entry, for a request that has only a prefix, an ID or `latest`. */
export function withTarget(options: WriteOptions, target: string): WriteOptions {
  const { audit } = options;
  return audit === undefined ? options : { ...options, audit: () => audit(target) };
}
