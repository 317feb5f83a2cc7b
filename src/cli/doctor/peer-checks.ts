/** The checks of `skein doctor` that concern the links to other nodes. */
import { shortSpan } from '../../core/text/duration.ts';
import { shortSize } from '../../core/text/size.ts';
import type { LinkMeasures } from '../../io/diagnosis/measure-link.ts';
import { probePeer, type ProbeFailure, type ProbeResult } from '../../io/diagnosis/peer-probe.ts';
import type { Hello } from '../../io/libp2p/channels/hello.ts';
import { VERSION } from '../../version.ts';
import { fail, pass, skip, warn, type Check } from './check.ts';
import { explainGivenAddress } from './default-port.ts';
import { explainFailure, shownAddress, type Explanation } from './probe-failure.ts';

export interface Peer {
  /** The peer's multiaddrs, best first. One working address is enough. */
  readonly addresses: readonly string[];
  /** The peer's ID, if it is known. */
  readonly nodeId?: string;
  /** Whether this is a bootstrap address. All hosts may share one list, which then names each. */
  readonly isBootstrap?: boolean;
}

export interface PeerChecksInit {
  readonly peers: readonly Peer[];
  /** The ID of the node that is running on this host, if there is one. */
  readonly ownIds: readonly string[];
  /** The `psk` of the cluster key. */
  readonly psk: Uint8Array;
  readonly clusterName: string;
  readonly heartbeatMs: number;
}

const SKEW_MS_MAX = 2000;
const BYTES_PER_SECOND_MIN = 1_000_000;
const DIALLED = pass('dial', 'a node accepts connections');
const SAME_KEY = pass('key', 'the handshake succeeded');

export async function peerChecks(init: PeerChecksInit): Promise<Check[]> {
  const probes = await Promise.all(
    init.peers.map(async (peer) => ({ ...peer, ...(await probeAny(peer, init)) })),
  );
  const checks: Check[] = [];
  const measured = new Set<string>();
  for (const { address, result, nodeId, isBootstrap = false } of probes) {
    const peer = shownAddress(address);
    if (nodeId === undefined && 'failure' in result && result.failure === 'self') {
      checks.push({ ...ownAddressCheck(address, isBootstrap), peer });
      continue;
    }
    if ('hello' in result) {
      if (measured.has(result.hello.nodeId)) continue;
      measured.add(result.hello.nodeId);
    }
    // Links are measured one at a time, so that they do not compete for bandwidth.
    const last =
      'hello' in result
        ? await probePeer(address, init.psk, { expected: result.peer, measure: true })
        : result;
    const found =
      'hello' in last
        ? successChecks(last, init)
        : failureChecks(
            last.failure,
            nodeId === undefined
              ? await explainGivenAddress(address, last, init)
              : explainFailure(last.failure, address, last.reason),
          );
    checks.push(...found.map((check) => ({ ...check, peer })));
  }
  return checks;
}

/**
 * Returns the first address at which the peer responds, or else the first failure. An address that
 * leads to another node says nothing about the peer, so it is reported only if all of them do.
 */
async function probeAny(
  { addresses, nodeId }: Peer,
  { psk, ownIds }: PeerChecksInit,
): Promise<{ readonly address: string; readonly result: ProbeResult }> {
  const probes = addresses.map(async (address) => ({
    address,
    result: await probePeer(address, psk, { expected: nodeId, ownIds }),
  }));
  for (const probe of probes) if ('hello' in (await probe).result) return probe;
  const failed = await Promise.all(probes);
  return failed.find(({ result }) => !isWrongNode(result)) ?? failed[0]!;
}

function isWrongNode(result: ProbeResult): boolean {
  return 'failure' in result && (result.failure === 'self' || result.failure === 'other-node');
}

/** This is no failure, because all hosts may check one list, or a host may check its own proxy. */
function ownAddressCheck(address: string, isBootstrap: boolean): Check {
  if (isBootstrap) return skip('dial', "this bootstrap address is the node's own");
  const { detail, advice } = explainFailure('self', address);
  return { ...warn('dial', detail, advice), cause: 'self' };
}

function successChecks(
  { hello, measures }: Extract<ProbeResult, { hello: Hello }>,
  init: PeerChecksInit,
): Check[] {
  return [DIALLED, SAME_KEY, ...helloChecks(hello, init), ...linkChecks(measures, init)];
}

function failureChecks(failure: ProbeFailure, { detail, advice }: Explanation): Check[] {
  const failed = (check: string): Check => ({ ...fail(check, detail, advice), cause: failure });
  if (failure === 'version') return [DIALLED, SAME_KEY, failed('versions')];
  return failure === 'key' ? [DIALLED, failed('key')] : [failed('dial')];
}

function helloChecks({ version, clusterName }: Hello, init: PeerChecksInit): Check[] {
  return [
    clusterName === init.clusterName
      ? pass('cluster-name', clusterName)
      : fail(
          'cluster-name',
          `the node belongs to "${clusterName}", but this host uses "${init.clusterName}"`,
          'Run `skein invite` on that host, and run the line that it prints on this host.',
        ),
    version === VERSION
      ? pass('versions', `Skein ${version}`)
      : warn(
          'versions',
          `the node runs Skein ${version}, and this is ${VERSION}`,
          'The versions work together, but new features need the newer one on all nodes.',
        ),
  ];
}

function linkChecks(measures: LinkMeasures, { heartbeatMs }: PeerChecksInit): Check[] {
  return [
    roundTripCheck(measures.roundTripMs, heartbeatMs),
    bandwidthCheck(measures),
    clockCheck(measures.skewMs),
  ];
}

function unmeasured(check: string): Check {
  return warn(
    check,
    'the measurement did not finish',
    'The link is very slow, or the node is overloaded. Check its load, and try again.',
  );
}

function roundTripCheck(ms: number | undefined, heartbeatMs: number): Check {
  if (ms === undefined) return unmeasured('round-trip');
  const detail = `${ms.toFixed(1)} ms`;
  if (ms <= heartbeatMs) return pass('round-trip', detail);
  return warn(
    'round-trip',
    `${detail}, which exceeds the heartbeat interval of ${heartbeatMs} ms`,
    'Use a faster link, or run `skein config set profile wifi` on all nodes.',
  );
}

function bandwidthCheck({ bytesPerSecond, roundTripMs }: LinkMeasures): Check {
  if (bytesPerSecond === undefined && roundTripMs !== undefined)
    return warn(
      'bandwidth',
      'small messages arrive, but large ones did not',
      'The link is very slow, or it drops large packets, as a VPN with too high an MTU does. If `ping -s 1472` gets no reply from that host, lower the MTU of the interface on both hosts.',
    );
  if (bytesPerSecond === undefined) return unmeasured('bandwidth');
  const detail = `at least ${shortSize(Math.round(bytesPerSecond))}/s in each direction`;
  if (bytesPerSecond >= BYTES_PER_SECOND_MIN) return pass('bandwidth', detail);
  return warn('bandwidth', detail, 'Large files will move slowly. Use a wired link if you can.');
}

export function clockCheck(skewMs: number | undefined): Check {
  if (skewMs === undefined) return skip('clock', 'the node did not report its time');
  const offset = Math.abs(Math.round(skewMs));
  if (offset <= SKEW_MS_MAX) return pass('clock', `the clocks differ by ${offset} ms`);
  return warn(
    'clock',
    `the node's clock is ${shortSpan(offset)} ${skewMs > 0 ? 'ahead' : 'behind'}`,
    'Run `sudo timedatectl set-ntp true` on both hosts.',
  );
}
