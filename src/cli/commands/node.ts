/** `skein node list|view|drain|undrain|vouch|remove|wake`: inspects and manages nodes. */
import { formatCount } from '../../core/text/count.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { roundTripText } from '../../core/text/link.ts';
import { shortSize, sizeText } from '../../core/text/size.ts';
import type { NodeJson, NodeWorkJson } from '../../http/views/cluster.ts';
import { isAbsenceTool, isOwnTool, systemText } from '../../core/cell/spec/builtin-tools.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { buildText, shortCommit } from '../../core/lib/build-text.ts';
import type { Paint } from '../output/render.ts';
import { oneLine, painter, shortPeer, timeOf, nodeConditionText } from '../output/format.ts';
import { isolationText, limitsText } from '../output/isolation-text.ts';
import { hasColour, line } from '../io.ts';
import type { Column } from '../output/table.ts';
import { duration, readOptions, writeOptions } from '../options.ts';
import { waitForDrain } from '../client/waits/wait-for-drain.ts';
import { VOUCH_WARNING } from '../output/vouch-warning.ts';
import { defineCommand, type Session } from '../command.ts';
import { firstLines } from '../../core/text/list.ts';
import { warnIfDrainUndone } from '../client/writes/undone-write.ts';
import { isSharePath } from '../../core/cell/spec/shares/share-path.ts';
import { shareTexts } from '../../core/text/shares.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';

const DRAIN_ENDS_AT_SHUTDOWN =
  'A shutdown ends the drain, so the node accepts modules as soon as it starts again.';

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List all known nodes',
  details: [
    'The node that answers the request is marked with `*`. An offline node stays listed until it returns or is removed.',
  ],
  reference: 'src/cli/commands/node-list.md',
  examples: [
    ['List the nodes', 'skein node list'],
    ['Include labels, tools and addresses', 'skein node list -o wide'],
  ],
  options: readOptions,
  async run({ io, client, flags, printList }) {
    const whole = await client.call('GET /api/v1/nodes');
    const paint = painter(hasColour(io, io.stdout));
    const shown = columns.map((column) => redIfOffline(column, paint));
    const isCompact = io.stdout.isTTY && flags.output !== 'wide';
    const hasLabels = whole.nodes.some((node) => labelsColumn.cell(node) !== '');
    printList({
      whole,
      rows: whole.nodes,
      columns: [
        ...shown,
        ...(isCompact ? [memoryColumn, ...(hasLabels ? [labelsColumn] : [])] : []),
        ...(whole.nodes.some(({ capabilities }) => capabilities.gpuDevices) ? [gpusColumn] : []),
        ...(whole.nodes.some(({ troubles }) => troubles !== undefined) ? [conditionsColumn] : []),
        ...(flags.output === 'wide' ? [] : [versionColumn]),
        ...buildColumns,
      ],
      name: (node) => node.name,
      empty: 'No nodes.',
    });
  },
});

const view = defineCommand({
  usage: 'view <node>',
  summary: "Show a node's resources and running modules",
  reference: [
    'The CPU model and the machine type do not affect scheduling. The type is `desktop`, `laptop`, `server` or `sbc` (single-board computer). Linux reports it from the firmware or the device tree, so it is unknown on other systems and in most virtual machines.',
  ],
  examples: [['Show the node named anser', 'skein node view anser']],
  options: readOptions,
  async run({ io, client, print }, name) {
    const node = await client.call('GET /api/v1/nodes/{node}', { node: name });
    const work = await client.call('GET /api/v1/nodes/{node}/modules', { node: node.nodeId });
    print({ ...node, work }, node.name, () => describe(node, work, io.now()));
  },
});

const drain = defineCommand({
  usage: 'drain <node>',
  summary: 'Stop scheduling modules on a node',
  details: [
    'Modules that are already running on the node finish normally. The drain ends with `skein node undrain`, or when the node is shut down. It outlasts a crash, or a shutdown while the node is cut off.',
    'With `--deadline`, the command waits for them. If any still run at the deadline, it lists them and exits with 124. They continue, and the node stays drained. To requeue them, run `skein stop --now` on that node.',
  ],
  examples: [
    ['Drain a node before maintenance', 'skein node drain anser'],
    ['Wait up to ten minutes for its modules', 'skein node drain anser --deadline 10m'],
  ],
  options: {
    '--deadline <duration>': {
      help: "Wait at most this long for the node's modules to end",
      parse: duration,
    },
    ...writeOptions,
  },
  async run(session, name) {
    const { write, flags, print } = session;
    const node = await write('POST /api/v1/nodes/{node}:drain', { node: name });
    const undone = await warnIfDrainUndone(session, node, true);
    if (undone === undefined) await warnIfLastNode(session, node);
    if (flags.deadline !== undefined) return finishDrain(session, node, flags.deadline);
    const text = `${oneLine(node.name)} is draining: it finishes its running modules and receives no new ones`;
    const lines = node.state === 'dead' ? [text] : [text, DRAIN_ENDS_AT_SHUTDOWN];
    print(node, node.name, undone ?? lines.join('\n'));
    return exitCodes.ok;
  },
});

const undrain = defineCommand({
  usage: 'undrain <node>',
  summary: 'Resume scheduling modules on a drained node',
  examples: [['Put a node back into service', 'skein node undrain anser']],
  options: writeOptions,
  async run({ io, client, write, flags, print }, name) {
    const node = await write('POST /api/v1/nodes/{node}:undrain', { node: name });
    const undone = await warnIfDrainUndone({ io, client, flags }, node, false);
    print(node, node.name, undone ?? `${oneLine(node.name)} accepts modules again`);
  },
});

const vouch = defineCommand({
  usage: 'vouch <node>',
  summary: 'Confirm that an unreachable node is off (manual fencing)',
  details: [
    'An unreachable node may still be running exclusive modules: those that are `effectful` or hold a `mutex` or `limit`. The cluster does not start them elsewhere until the node returns or is confirmed to be off.',
    'Check that the node really is off. Otherwise an exclusive module may run on two nodes at once. To automate the check, start the nodes with `--fence`.',
  ],
  examples: [['Confirm that the node anser is off', 'skein node vouch anser']],
  options: {
    '--by <name>': 'Record who confirmed that the node is off (default: the current user)',
    ...writeOptions,
  },
  async run({ io, write, flags, print }, name) {
    const by = flags.by ?? io.env['USER'] ?? io.env['USERNAME'];
    const status = await write('POST /api/v1/nodes/{node}:vouch', { node: name, body: { by } });
    print(
      status,
      name,
      `${oneLine(name)} is confirmed to be off; modules will stop waiting for it in a few seconds\n${VOUCH_WARNING}`,
    );
  },
});

const remove = defineCommand({
  usage: 'remove <node>',
  alias: 'rm',
  summary: 'Remove an offline node',
  details: [
    'The node is no longer listed, and no longer counts against the health of the cluster. Run this on any other node. A node that is online must be stopped first.',
    'A removed node that returns with the cluster key joins again. Removing a node does not confirm that it is off; see `skein node vouch`.',
  ],
  examples: [['Forget a node that will not return', 'skein node remove anser']],
  options: writeOptions,
  async run({ write, print }, name) {
    const status = await write('POST /api/v1/nodes/{node}:remove', { node: name });
    const shown = oneLine(name);
    const isAwaited = status.apart?.nodes.some((node) => node.name === name) === true;
    const next = status.apart?.yields
      ? 'Earlier runs still wait for it. If it is permanently lost: skein cluster recover'
      : `Exclusive modules still wait for it. If it is off: skein node vouch ${shown}`;
    print(
      status,
      name,
      `${shown} was removed; it is listed again if it returns${isAwaited ? `\n${next}` : ''}`,
    );
  },
});

const wake = defineCommand({
  usage: 'wake <node>',
  summary: 'Wake a node by Wake-on-LAN',
  details: [
    'The node must have been started with `--wake-on-lan`, and another node in its subnet must be online. It is woken even outside its `--hours`, but then takes no work.',
  ],
  examples: [['Wake the node anser', 'skein node wake anser']],
  options: readOptions,
  async run({ client, print }, name) {
    const sent = await client.call('POST /api/v1/nodes/{node}:wake', { node: name });
    const text = `${oneLine(sent.sentBy)} is sending a Wake-on-LAN packet to ${oneLine(name)}`;
    print(sent, name, text);
  },
});

export const nodeCommand = defineCommand({
  usage: 'node',
  summary: 'List, inspect, drain and remove nodes',
  subcommands: [list, view, drain, undrain, vouch, remove, wake],
});

/** This column is shown only if at least one node reports a condition. */
const conditionsColumn: Column<NodeJson> = {
  head: 'CONDITIONS',
  cell: ({ troubles = [] }) => oneLine(troubles.map(({ code }) => code).join(',')),
  narrow: { order: 8, moves: true },
};

/** This column is shown only if at least one node has GPUs to assign. */
const gpusColumn: Column<NodeJson> = {
  head: 'GPUS',
  cell: ({ gpusUsed = [], capabilities: { gpuDevices } }) =>
    gpuDevices === undefined ? '' : `${gpusUsed.length}/${gpuDevices.length}`,
};

const versionColumn: Column<NodeJson> = {
  head: 'VERSION',
  cell: (node) => oneLine(node.version),
  narrow: { order: 4 },
};

/** Only a terminal has this column, because scripts pick the others by position. */
const memoryColumn: Column<NodeJson> = {
  head: 'MEMORY',
  cell: ({ capabilities: { memory } }) => (memory === 0 ? '' : shortSize(memory)),
  narrow: { order: 9 },
};

const labelsColumn: Column<NodeJson> = {
  head: 'LABELS',
  cell: (node) => pairs(node.capabilities.labels),
  narrow: { order: 7, moves: true },
};

/** These columns come last, because scripts pick the others by position. */
const buildColumns: Column<NodeJson>[] = [
  { head: 'COMMIT', cell: (node) => oneLine(shortCommit(node.commit)), narrow: { order: 2 } },
  { head: 'LEVEL', cell: (node) => String(node.level ?? ''), narrow: { order: 3 } },
];

const columns: Column<NodeJson>[] = [
  { head: 'NAME', cell: (node) => `${oneLine(node.name)}${node.self ? '*' : ''}` },
  { head: 'PEER', cell: (node) => shortPeer(node.nodeId), narrow: { order: 1 } },
  { head: 'ROLE', cell: roleText },
  { head: 'STATE', cell: stateText },
  { head: 'SLOTS', cell: (node) => `${node.slotsUsed}/${node.capabilities.slots}` },
  { head: 'LOAD', cell: (node) => node.load.toFixed(2), narrow: { order: 6 } },
  {
    head: 'SEEN',
    cell: (node) => (node.self ? 'now' : shortSpan(node.lastSeenMs)),
    narrow: { order: 5 },
  },
  {
    head: 'OS/ARCH',
    cell: (node) => oneLine(`${node.capabilities.os}/${node.capabilities.arch}`),
    wide: true,
  },
  { ...labelsColumn, wide: true },
  { head: 'TOOLS', cell: (node) => toolsText(node.capabilities), wide: true },
  { ...versionColumn, wide: true },
  { head: 'TRANSPORT', cell: (node) => node.transport ?? '', wide: true },
  { head: 'ADDRESSES', cell: (node) => oneLine(node.addresses.join(',')), wide: true },
  { head: 'ID', cell: (node) => node.nodeId, wide: true },
];

/** An offline node has no role, although it may stay in the configuration for a while. */
function roleText({ state, role }: NodeJson): string {
  return state === 'dead' ? '' : role;
}

function stateText({ state, stopped, asleep, away }: NodeJson): string {
  if (asleep) return 'asleep';
  if (away) return 'away';
  return state !== 'dead' ? state : stopped ? 'offline (shut down)' : 'offline';
}

/** Shows a column in red for offline nodes. */
function redIfOffline(column: Column<NodeJson>, paint: Paint): Column<NodeJson> {
  if (column.head !== 'NAME' && column.head !== 'STATE') return column;
  const cell = (node: NodeJson): string =>
    !node.asleep && !node.away && (node.state === 'dead' || node.state === 'suspect')
      ? paint('red', column.cell(node))
      : column.cell(node);
  return { ...column, cell };
}

/** Lists the external programs on a node. Skein's built-in capabilities are omitted. */
function toolsText({ tools }: NodeJson['capabilities']): string {
  return pairs(
    Object.fromEntries(
      Object.entries(tools).filter(
        ([name]) => !isOwnTool(name) && !isAbsenceTool(name) && !isSharePath(name),
      ),
    ),
  );
}

function pairs(values: Readonly<Record<string, string>>): string {
  return oneLine(
    Object.entries(values)
      .map(([key, value]) => (value === '' ? key : `${key}=${value}`))
      .join(','),
  );
}

function gpuRows({
  capabilities: { gpus, gpuDevices },
  gpusUsed = [],
}: NodeJson): [string, string][] {
  if (gpuDevices === undefined) return [['GPUs', oneLine(gpus.join(', '))]];
  return [
    ['GPUs', `${gpusUsed.length} of ${gpuDevices.length} in use`],
    ...gpuDevices.map(({ id, name, memory }, at): [string, string] => [
      'GPU',
      oneLine(
        `${id}: ${name}, ${memory === 0 ? 'unknown memory' : sizeText(memory)}, ${gpusUsed.includes(at) ? 'in use' : 'free'}`,
      ),
    ]),
  ];
}

function linkRows({
  receiveBytesPerSecond,
  sendBytesPerSecond = 0,
  roundTripMs = 0,
}: NodeJson): [string, string][] {
  const speed = (rate: number): string =>
    rate === 0 ? 'speed not measured yet' : `${sizeText(rate)}/s`;
  return [
    ['Download', speed(receiveBytesPerSecond)],
    ['Upload', speed(sendBytesPerSecond)],
    [
      'Latency',
      roundTripMs === 0
        ? 'not measured yet; to measure it, run `skein bench`'
        : `${roundTripText(roundTripMs)} round trip`,
    ],
  ];
}

function describe(node: NodeJson, work: NodeWorkJson, now: number): string {
  const { capabilities } = node;
  const rows: [string, string][] = [
    ['Node', `${oneLine(node.name)} (${node.nodeId})${node.self ? ', serving this request' : ''}`],
    [
      'State',
      [
        stateText(node),
        roleText(node),
        node.self ? '' : `last seen ${shortSpan(node.lastSeenMs)} ago`,
      ]
        .filter(Boolean)
        .join(', '),
    ],
    ...(node.troubles ?? []).map((trouble): [string, string] => [
      'Condition',
      nodeConditionText(trouble),
    ]),
    ['Slots', `${node.slotsUsed} of ${capabilities.slots} in use, load ${node.load.toFixed(2)}`],
    ...linkRows(node),
    ['Memory', sizeText(capabilities.memory)],
    ['Limits', limitsText(capabilities)],
    ['Isolation', oneLine(isolationText(capabilities))],
    ['System', oneLine(systemText(capabilities))],
    ['CPU', oneLine(capabilities.cpuModel ?? 'unknown')],
    ['Type', oneLine(capabilities.machineType ?? 'unknown')],
    ['Labels', pairs(capabilities.labels)],
    ['Tools', toolsText(capabilities)],
    ...shareTexts(capabilities).map((text): [string, string] => ['Share', oneLine(text)]),
    ...gpuRows(node),
    ...Object.values(capabilities.probeFailures ?? {}).map((error): [string, string] => [
      'Probe',
      oneLine(error),
    ]),
    ['Functions', oneLine(capabilities.functions.join(', '))],
    ...(node.transport === undefined ? [] : [['Transport', node.transport] as [string, string]]),
    ...(node.addressInUse === undefined
      ? []
      : [['In use', oneLine(node.addressInUse)] as [string, string]]),
    ['Addresses', oneLine(node.addresses.join(', '))],
    ['Version', oneLine(buildText(node))],
  ];
  const lines = rows.map(
    ([head, text]) => `${`${head}:`.padEnd(11)}${text === '' ? 'none' : text}`,
  );
  return [...lines, ...workLines(work, now)].join('\n');
}

function workLines(work: NodeWorkJson, now: number): string[] {
  const lines = work.modules.map(
    ({ shortId, module, startedAt }) =>
      `${shortId}/${oneLine(module)} for ${shortSpan(now - timeOf(startedAt))}`,
  );
  return [
    `Running:   ${work.count === 0 ? 'nothing' : formatCount(work.count, 'module')}`,
    ...firstLines(lines, MODULES_SHOWN_MAX, { total: work.count, indent: '  ' }),
  ];
}

/** The maximum number of running modules that `node view` lists; `-o json` has more. */
const MODULES_SHOWN_MAX = 20;

async function finishDrain(
  { io, client, print }: Session<typeof writeOptions>,
  { name, nodeId }: NodeJson,
  deadlineMs: number,
): Promise<ExitCode> {
  const shown = oneLine(name);
  line(io.stderr, `${shown} is draining; waiting for its modules to end`);
  const { node, work, isComplete } = await waitForDrain(client, nodeId, deadlineMs);
  const done =
    node.state === 'dead'
      ? [`${shown} is offline and has no modules`]
      : [`${shown} is drained and has no modules`, DRAIN_ENDS_AT_SHUTDOWN];
  print({ ...node, work }, name, () => (isComplete ? done : workLines(work, io.now())).join('\n'));
  if (isComplete) return exitCodes.ok;
  line(
    io.stderr,
    node.state === 'draining'
      ? `The deadline passed, and ${shown} is still busy. It stays drained. To requeue its modules, run \`skein stop --now\` on that node.`
      : `The deadline passed, and ${shown} is ${stateText(node)} instead of drained. Check it with \`skein node view\`.`,
  );
  return exitCodes.timeout;
}

async function warnIfLastNode(
  { io, client }: Session<typeof writeOptions>,
  drained: NodeJson,
): Promise<void> {
  // The drain has succeeded, so a failure of this request must not fail the command.
  const listed = await client
    .call('GET /api/v1/nodes', { isOptional: true })
    .catch(() => undefined);
  const takesOver = ({ nodeId, state, capabilities }: NodeJson): boolean =>
    nodeId !== drained.nodeId && state === 'alive' && capabilities.slots > 0;
  if (listed === undefined || listed.nodes.some(takesOver)) return;
  line(
    io.stderr,
    `warning: no other node accepts modules, so runs will wait. To undo: skein node undrain ${oneLine(shellQuote(drained.name))}`,
  );
}
