/** Resolves the DNS name of a node, which is a host name or the name of SRV records (RFC 2782). */
import dns from 'node:dns/promises';
import type { HostPort } from '../addresses.ts';
import { RESOLVED_MAX } from '../limits.ts';

const SRV_NAME = /^_[^.]+\._tcp\./i;

/**
 * Returns the IP addresses and ports behind a name. SRV records supply their own ports, and a
 * target that cannot be resolved is skipped if another can.
 * @throws Error if the name has no address
 */
export async function resolveName(endpoint: HostPort): Promise<HostPort[]> {
  const targets = SRV_NAME.test(endpoint.host) ? await srvTargets(endpoint) : [endpoint];
  const results = await Promise.allSettled(targets.map(addressesOf));
  const found = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  if (found.length > 0) return found.slice(0, RESOLVED_MAX);
  const failure = results.find((result) => result.status === 'rejected');
  throw failure?.reason ?? new Error('its SRV records have no target');
}

async function srvTargets(endpoint: HostPort): Promise<HostPort[]> {
  // A name without SRV records may still be a host name.
  const records = await dns.resolveSrv(endpoint.host).catch(() => undefined);
  if (records === undefined) return [endpoint];
  return (
    records
      // The target "." is reported as '', and means that the service is not offered.
      .filter(({ name, port }) => name !== '' && port > 0)
      .toSorted((a, b) => a.priority - b.priority)
      .slice(0, RESOLVED_MAX)
      .map(({ name, port }) => ({ host: name, port }))
  );
}

async function addressesOf({ host, port }: HostPort): Promise<HostPort[]> {
  const answers = await dns.lookup(host, { all: true });
  return answers.map(({ address }) => ({ host: address, port }));
}
