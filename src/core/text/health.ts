/**
 * Describes the health of the cluster: what is wrong, what still works and what to do. The command
 * line and the web UI show this text.
 */
import { formatCount, isOrAre } from './count.ts';
import { formatList } from './list.ts';

/**
 * Identifies the state that a health report describes.
 * - `healthy`: every node that has joined is online, asleep or away.
 * - `starting`: this node has not joined a cluster yet.
 * - `log-damaged`: this node cannot read its log.
 * - `no-quorum`: this node has lost contact with the leader.
 * - `cut-off`: this node is on the smaller side of a partition, and accepts only new runs.
 * - `taken-over`: this side has continued all runs without nodes that may still be running.
 * - `node-offline`: the cluster has a quorum, but a node is offline.
 * - `degraded`: all nodes are online, but there is a node condition, a problem of a trigger, a
 *   blocked merge or a file that is unavailable.
 */
export const healthCodes = [
  'healthy',
  'starting',
  'log-damaged',
  'no-quorum',
  'cut-off',
  'taken-over',
  'node-offline',
  'degraded',
] as const;

export interface Health {
  readonly code: (typeof healthCodes)[number];
  readonly severity: 'ok' | 'warning' | 'error';
  /** The state in a few words, such as `gpu-box is offline`. */
  readonly summary: string;
  /** Sentences that say what still works and what to do. A command comes last, after a colon. */
  readonly details: readonly string[];
}

export interface HealthFacts {
  readonly isStarting: boolean;
  /** The description of the damage to this node's log, or '' if it is intact. */
  readonly damage: string;
  /** What this node is waiting for after its cluster key was replaced; '' or absent if nothing. */
  readonly keyWait?: string;
  /** Why this node may not convert its old log yet; '' or absent if nothing prevents that. */
  readonly upgradeWait?: string;
  readonly quorum: boolean;
  /** Whether this node has been without a leader for much longer than an election takes. */
  readonly isStalled?: boolean;
  /** Whether this node runs with `--roaming`. */
  readonly isRoaming?: boolean;
  /** Whether this node has no copy of the log, and so cannot recover the cluster. */
  readonly lacksLog?: boolean;
  /** The names of the unreachable nodes that a key rotation left out. */
  readonly leftOut?: readonly string[];
  /** The names of the offline nodes whose address responds but rejects the handshake. */
  readonly rejecting?: readonly string[];
  /** Whether this node has no peers, and some address rejects the handshake. */
  readonly isLockedOut?: boolean;
  /** The names of the reachable nodes, including this one. */
  readonly online: readonly string[];
  readonly offline: readonly { readonly name: string; readonly stopped: boolean }[];
  /** Set while this node is waiting to continue without a quorum. */
  readonly takeover?: { readonly inMs: number; readonly yields: boolean } | undefined;
  /** Set after a takeover, until the named nodes return or are confirmed to be off. */
  readonly apart?: { readonly names: readonly string[]; readonly yields: boolean } | undefined;
  /** The names that both an online node and an absent or offline one have. */
  readonly reusedNames?: readonly string[];
  /** Other problems, each in a few words. */
  readonly problems: readonly string[];
}

const NAMES_SHOWN_MAX = 3;
const ADVICE_WITHOUT_LOG =
  'This node has no copy of the log. If the missing nodes stay away, check the status on a voter.';

export function healthOf(facts: HealthFacts): Health {
  const { damage, online, offline, problems, keyWait = '', rejecting = [], leftOut = [] } = facts;
  if (damage !== '')
    return error('log-damaged', 'The log of this node is damaged', [
      'See what can be recovered: skein log check',
    ]);
  if (keyWait !== '')
    return error('no-quorum', `This node is ${keyWait}`, [
      'Until then, it does not lead, take over or accept runs.',
      'If the key is right, start the other nodes with it. If not, restart this node with their key.',
      'To continue with this key without them: skein key accept',
    ]);
  const { upgradeWait = '' } = facts;
  if (upgradeWait !== '' && !facts.quorum)
    return error('no-quorum', `The upgrade waits, because ${upgradeWait}`, [
      'This node keeps its data, but may not show it, and accepts no runs.',
      'Stop every old node, install the new version on it, and start it again.',
    ]);
  if (facts.isStarting) return warning('starting', 'This node is looking for its cluster', []);
  // A restarted node knows no other node by name until it has applied its log.
  if (!facts.quorum && offline.length === 0 && facts.isLockedOut === true)
    return rejected('no-quorum', []);
  const partition = partitioned(facts);
  if (partition !== undefined)
    return rejecting.length === 0 ? partition : rejected(partition.code, rejecting);
  if (leftOut.length === 0 && rejecting.length >= Math.max(1, online.length))
    return rejected('node-offline', rejecting);
  if (offline.length > 0) return nodesOffline(facts);
  const summary = `${formatCount(online.length, 'node')} online`;
  const details = rejoinAdvice([], leftOut);
  if (problems.length > 0)
    return warning('degraded', `${summary}, but ${listed(problems)}`, details);
  return { code: 'healthy', severity: 'ok', summary, details };
}

/**
 * Separates the details of a report into statements and suggested actions. The command of each
 * action is put in backticks.
 */
export function splitDetails(
  details: readonly string[],
): Record<'sentences' | 'actions', string[]> {
  const parts = details.map(
    (detail) => /^(?:(.*\.) )?(.*): (skein .*)$/.exec(detail) ?? ['', detail],
  );
  return {
    sentences: parts.flatMap(([, sentence]) => sentence ?? []),
    actions: parts.flatMap(([, , when, command]) => (command ? `${when}: \`${command}\`` : [])),
  };
}

/** Says that schedules wait for the named nodes, and how to continue without them. */
export function scheduleAdvice(names: readonly string[]): string {
  const missing = names.length === 0 ? 'the missing nodes' : listed(names);
  const [they, their] = names.length === 1 ? ['it is', 'its'] : ['they are', 'their'];
  return `No schedule fires here without ${missing}. If ${they} off, and ${their} latest work may be repeated: skein cluster recover --vouch`;
}

/** Says what to do about nodes that reject this one. They are running, so nobody may vouch for them. */
export function keyAdvice(names: readonly string[]): string {
  return `${whoIs(names)} rejecting connections, most likely because the cluster keys differ; run \`skein invite\` on a node with the current key and \`skein join\` on the other`;
}

function whoIs(names: readonly string[]): string {
  return names.length === 0 ? 'Other nodes are' : `${listed(names)} ${isOrAre(names.length)}`;
}

/** Says how the offline nodes, and those that a key rotation left out, will rejoin. */
function rejoinAdvice(offline: HealthFacts['offline'], leftOut: readonly string[]): string[] {
  if (leftOut.length > 0)
    return [
      `The cluster key was rotated without ${listed(leftOut)}, which cannot rejoin with the old key. Run \`skein invite\` here and \`skein join\` there.`,
    ];
  if (offline.length === 0) return [];
  const isOne = offline.length === 1;
  if (offline.every(({ stopped }) => stopped))
    return [`${isOne ? 'It was' : 'They were'} shut down, and will rejoin when started.`];
  return [
    `Check ${isOne ? 'its' : 'their'} power and network. ${isOne ? 'It' : 'They'} will rejoin automatically.`,
  ];
}

function partitioned(facts: HealthFacts): Health | undefined {
  const { isRoaming, quorum, apart } = facts;
  if (isRoaming === true && (!quorum || apart?.yields === true)) return away(facts);
  if (!quorum) return withoutQuorum(facts);
  if (apart === undefined) return undefined;
  const replaced = apart.names.filter((name) => facts.reusedNames?.includes(name));
  const others = apart.names.filter((name) => !replaced.includes(name));
  if (replaced.length > 0 && others.length === 0) return awaitsReplaced(replaced, apart.yields);
  const health = apart.yields ? cutOff(facts, others) : takenOver(facts, others);
  if (replaced.length === 0) return health;
  return {
    ...health,
    details: [...health.details, `It also waits for ${earlierNodes(replaced)}.`],
  };
}

/** The nodes lost their disks, and have come back as new nodes under their old names. */
function awaitsReplaced(names: readonly string[], yields: boolean): Health {
  const [they, have] =
    names.length === 1
      ? ['it is', 'node that has this name now is a new one']
      : ['they are', 'nodes that have these names now are new ones'];
  const waiting = yields
    ? 'New runs start here; earlier runs wait.'
    : 'Exclusive modules are on hold.';
  return error(yields ? 'cut-off' : 'taken-over', `This node waits for ${earlierNodes(names)}`, [
    `The ${have}. ${waiting}`,
    `If ${they} permanently lost: skein cluster recover --vouch`,
  ]);
}

function earlierNodes(names: readonly string[]): string {
  return `the earlier ${names.length === 1 ? 'node' : 'nodes'} named ${listed(names)}`;
}

/** The named nodes are running, so the advice must not suggest confirming that they are off. */
function rejected(code: Health['code'], names: readonly string[]): Health {
  return error(code, `${whoIs(names)} rejecting this node's connections`, [
    'Most likely the cluster keys differ, as they do after a rotation that left a node out.',
    'Run `skein invite` on a node with the current key. Run `skein join` on the other.',
    'To check the network and the key: skein doctor',
  ]);
}

function away({ quorum }: HealthFacts): Health {
  return warning(quorum ? 'cut-off' : 'no-quorum', 'This roaming node is away from its cluster', [
    'Schedules and earlier runs stay with the other nodes. Everything merges when it is back.',
    'If it should be in contact, check the network and the key: skein doctor',
    'If the other nodes are off and this one must replace them: skein cluster recover --vouch',
  ]);
}

function withoutQuorum({ offline, takeover, isStalled, lacksLog }: HealthFacts): Health {
  const names = offline.map(({ name }) => name);
  const lost = `Can't reach ${names.length === 0 ? 'the leader' : listed(names, 'or')}`;
  const recovery = lacksLog === true ? ADVICE_WITHOUT_LOG : scheduleAdvice(names);
  if (takeover === undefined)
    return warning('no-quorum', lost, [
      'No new modules start until a majority of the voters has elected a leader.',
      ...(isStalled === true ? [recovery] : []),
    ]);
  const wait = formatCount(Math.max(1, Math.ceil(takeover.inMs / 1000)), 'second');
  return takeover.yields
    ? warning('no-quorum', `${lost}. This node accepts new runs in ${wait}.`, [
        'It leaves earlier runs and schedules to the other nodes.',
      ])
    : warning('no-quorum', `${lost}. This node takes over in ${wait}.`, [
        'No new modules start until then.',
      ]);
}

function cutOff({ lacksLog }: HealthFacts, names: readonly string[]): Health {
  const they = names.length === 1 ? 'It' : 'They';
  const recovery = [
    scheduleAdvice(names),
    `If ${names.length === 1 ? 'it is' : 'they are'} permanently lost: skein cluster recover`,
  ];
  return error('cut-off', `This node is cut off from ${listed(names)}`, [
    `${they} may still be working. New runs start here; earlier runs wait.`,
    'Everything merges when the network is back. To check the network and the key: skein doctor',
    ...(lacksLog === true ? [ADVICE_WITHOUT_LOG] : recovery),
  ]);
}

function takenOver({ online, offline }: HealthFacts, absent: readonly string[]): Health {
  const names = offline.map(({ name }) => name);
  const here = online.length === 1 ? 'This node has' : 'The remaining nodes have';
  const fencing = [
    `Exclusive modules that may still be running on ${listed(absent, 'or')} are on hold.`,
    'If it is running, check the network and the cluster key: skein doctor',
    `Once you have checked that it is off: skein node vouch ${absent[0]}`,
  ];
  if (absent.every((name) => online.includes(name)))
    return warning('taken-over', `${listed(absent)} ${isOrAre(absent.length)} back online`, [
      'The two sides are merging.',
    ]);
  // The absent nodes were removed, which does not prove that they are off.
  if (names.length === 0)
    return warning('taken-over', `${listed(absent)} may still be running`, fencing);
  return error(
    'taken-over',
    `${listed(names)} ${isOrAre(names.length)} offline. ${here} taken over.`,
    [`Runs continue on ${listed(online)}.`, ...fencing],
  );
}

function nodesOffline({ online, offline, leftOut = [], reusedNames = [] }: HealthFacts): Health {
  const names = offline.map(({ name }) => name);
  const isOne = names.length === 1;
  const shown = names.map((name) => (reusedNames.includes(name) ? `an earlier ${name}` : name));
  return error('node-offline', `${listed(shown)} ${isOrAre(names.length)} offline`, [
    `Runs continue on ${listed(online)}.`,
    ...rejoinAdvice(offline, leftOut),
    `If ${isOne ? 'it' : 'a node'} will not return: skein node remove ${isOne ? names[0] : 'NODE'}`,
  ]);
}

function warning(code: Health['code'], summary: string, details: string[]): Health {
  return { code, severity: 'warning', summary, details };
}

function error(code: Health['code'], summary: string, details: string[]): Health {
  return { code, severity: 'error', summary, details };
}

/** Formats a list such as `a, b and c`, or `a, b, c and 4 more`. */
function listed(items: readonly string[], conjunction = 'and'): string {
  // One further name takes no more space than `1 more`.
  const max = items.length === NAMES_SHOWN_MAX + 1 ? items.length : NAMES_SHOWN_MAX;
  return formatList(items, { max, conjunction });
}
