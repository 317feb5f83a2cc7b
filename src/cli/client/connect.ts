/** Creates the client for the node that the connection options select. */
import { shortSpan } from '../../core/text/duration.ts';
import { Client } from '../../client/client.ts';
import { findEndpoints, type EndpointFlags } from '../../client/connection/endpoints.ts';
import { pinnedFingerprints } from '../../client/connection/tls.ts';
import { line, type CliIo } from '../io.ts';

const STALE_MS_MIN = 3000;

export function clientFor(io: CliIo, flags: EndpointFlags, writeMs?: number): Client {
  // Validate the addresses now, before any request is sent.
  findEndpoints(flags, io);
  let isTold = false;
  const stale = (ageMs: number): void => {
    // Brief staleness is normal during an election and needs no warning.
    if (isTold || ageMs < STALE_MS_MIN) return;
    isTold = true;
    line(io.stderr, `This data is ${shortSpan(ageMs)} old: the node cannot reach a quorum.`);
  };
  const fingerprints = pinnedFingerprints(flags.tlsFingerprint, io.env);
  const warn = (warning: string): void => line(io.stderr, `warning: ${warning}`);
  return new Client({
    endpoints: () => findEndpoints(flags, io),
    fingerprints,
    stale,
    warn,
    ...(writeMs !== undefined && { writeMs }),
  });
}
