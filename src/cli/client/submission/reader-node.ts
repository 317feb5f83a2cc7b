/** Names the client's node in a run, so that its artifacts are copied to where they will be read. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { Client } from '../../../client/client.ts';

const STATUS_WAIT_MS = 5000;

interface Reading {
  readonly oneCopy?: boolean | undefined;
  /** Whether the command syncs the results that it saves if the run has `isReaderLocal`. */
  readonly syncsResults?: boolean;
}

/** The name only saves transfers, so an error is left to the submission that follows. */
export async function withReaderNode(
  client: Client,
  given: RunSpec,
  { oneCopy, syncsResults = false }: Reading = {},
): Promise<RunSpec> {
  const spec = oneCopy === true ? { ...given, oneCopy } : given;
  try {
    const signal = AbortSignal.timeout(STATUS_WAIT_MS);
    const { node } = await client.call('GET /api/v1/status', { signal, isOptional: true });
    // Only the socket proves that the node is on this machine. A loopback address may be a tunnel.
    const isReaderLocal = syncsResults && (await client.dataDir()) !== undefined;
    return { ...spec, readerNode: node.nodeId, ...(isReaderLocal && { isReaderLocal }) };
  } catch {
    return spec;
  }
}
