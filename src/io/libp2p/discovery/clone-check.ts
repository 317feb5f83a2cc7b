/**
 * Detects a clone, which is another process with the same node key. libp2p rejects a connection to
 * a clone as "self" right after the handshake, just like a connection to this very process. The two
 * ends therefore first compare their boot IDs over the encrypted connection. Comparing addresses
 * would not work, because a node may reach itself through a proxy or a forwarded port.
 *
 * Each end sends the line `BOOT_ID STARTED_AT UPTIME_MS`. The process that has run longer stays.
 * Uptimes are read at slightly different moments, so two connections could disagree about a close
 * call. Therefore only the end with the lower boot ID decides. It sends the boot ID that must stop as
 * a second line, and never changes its verdict.
 */
import type {
  ConnectionEncrypter,
  MessageStream,
  PeerId,
  SecuredConnection,
} from '@libp2p/interface';
import { CLONE_CHECK_MS, CLONE_PROBES_MAX, HELLO_BYTES_MAX } from '../limits.ts';

/** Identifies one process. */
interface Boot {
  readonly bootId: string;
  /** When the process started, in ms since 1970. It is sent, but decides nothing. */
  readonly startedAt: number;
  /** How long the process has run, by its monotonic clock. */
  readonly uptimeMs: number;
}

export interface CloneCheckInit {
  /** Describes this process at the moment of the call. */
  readonly boot: () => Boot;
  /**
   * Called when another process with this node's key is found.
   * @param address The multiaddr of that process.
   * @param mustStop Whether this process is the one to stop.
   */
  readonly found: (address: string, mustStop: boolean) => void;
}

/**
 * The error message for a connection to a clone. libp2p preserves only the message of the error.
 */
export const CLONE_ERROR = 'NODE_CLONED';

/** The boot ID that must stop, by the boot ID of the clone, oldest first. */
type Verdicts = Map<string, string>;

export function withCloneCheck<Encrypter extends ConnectionEncrypter>(
  encrypter: Encrypter,
  self: PeerId,
  { boot, found }: CloneCheckInit,
): Encrypter {
  const verdicts: Verdicts = new Map();
  for (const method of ['secureInbound', 'secureOutbound'] as const) {
    const secure = encrypter[method].bind(encrypter);
    encrypter[method] = async (stream, options): Promise<SecuredConnection> => {
      const secured = await secure(stream, options);
      if (!secured.remotePeer.equals(self)) return secured;
      const own = boot();
      const stopping = await negotiate(secured.connection, own, verdicts);
      if (stopping === undefined) return secured;
      const address = 'remoteAddr' in stream ? String(stream.remoteAddr) : 'an unknown address';
      found(address, stopping === own.bootId);
      throw new Error(CLONE_ERROR);
    };
  }
  return encrypter;
}

/**
 * Returns the boot ID that must stop. The result is undefined if the other end is this very process,
 * or does not respond.
 */
async function negotiate(
  stream: MessageStream,
  own: Boot,
  verdicts: Verdicts,
): Promise<string | undefined> {
  const timer = setTimeout(
    () => stream.abort(new Error('timed out waiting for the boot ID')),
    CLONE_CHECK_MS,
  );
  const lines = readLines(stream);
  try {
    stream.send(Buffer.from(`${formatBoot(own)}\n`));
    const other = parseBoot((await lines.next()).value ?? '');
    if (other === undefined || other.bootId === own.bootId) return undefined;
    if (own.bootId > other.bootId) return (await lines.next()).value;

    const younger = own.uptimeMs < other.uptimeMs ? own : other;
    const verdict = verdicts.get(other.bootId) ?? younger.bootId;
    verdicts.set(other.bootId, verdict);
    if (verdicts.size > CLONE_PROBES_MAX) verdicts.delete(verdicts.keys().next().value!);
    stream.send(Buffer.from(`${verdict}\n`));
    // The other end closes first, because a reset from this end could discard the verdict.
    await lines.next().catch(() => undefined);
    return verdict;
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
    await lines.return(undefined);
  }
}

function formatBoot({ bootId, startedAt, uptimeMs }: Boot): string {
  return `${bootId} ${startedAt} ${uptimeMs}`;
}

/** Ignores further fields, which a later version may add. */
function parseBoot(line: string): Boot | undefined {
  const [, bootId, startedAt, uptimeMs] = /^(\S+) (\d+) (\d+)(?: |$)/.exec(line) ?? [];
  if (bootId === undefined) return undefined;
  return {
    bootId,
    startedAt: Number(startedAt),
    uptimeMs: Number(uptimeMs),
  };
}

async function* readLines(stream: MessageStream): AsyncGenerator<string, undefined> {
  let rest = '';
  for await (const chunk of stream) {
    const lines = (rest + Buffer.from(chunk.subarray()).toString()).split('\n');
    rest = lines.pop()!;
    yield* lines;
    if (rest.length > HELLO_BYTES_MAX) return;
  }
}
