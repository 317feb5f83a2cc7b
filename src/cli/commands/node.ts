/** `skein node list|view|drain|undrain|vouch|remove|wake`: inspects and manages nodes. */
import type { Command } from 'commander';
import { formatCount } from '../../core/text/count.ts';
import { shortSpan } from '../../core/text/duration.ts';
import { sizeText } from '../../core/text/size.ts';
import type {
  NodeJson,
  NodeListJson,
  NodeWorkJson,
  StatusJson,
  WakeJson,
} from '../../http/views/cluster.ts';
import { isOwnTool, systemText } from '../../core/cell/spec/builtin-tools.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { buildText, shortCommit } from '../../core/lib/build-text.ts';
import type { Paint } from '../output/render.ts';
import { oneLine, painter, shortPeer, timeOf, nodeConditionText } from '../output/format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { outputOption, printList, printOne, type Format } from '../output/output.ts';
import type { Column } from '../output/table.ts';
import {
  action,
  clientFor,
  duration,
  withNode,
  type AddCommand,
  type CommandContext,
} from '../command.ts';
import { sendWrite, withWrite, type WriteFlags } from '../client/write.ts';
import { waitForDrain } from '../client/wait-for-drain.ts';
import { VOUCH_WARNING } from '../output/vouch-warning.ts';

interface NodeFlags extends WriteFlags {
  readonly output: Format;
}

interface DrainFlags extends NodeFlags {
  readonly deadline?: number;
}

interface VouchFlags extends NodeFlags {
  readonly by?: string;
}

export const addNode: AddCommand = (program, context) => {
  const node = program.command('node').document({
    summary: 'List, inspect, drain and remove nodes',
  });
  withNode(
    node
      .command('list')
      .alias('ls')
      .document({
        summary: 'List all known nodes',
        details: [
          'The node that answers the request is marked with `*`. An offline node stays listed until it returns or is removed.',
        ],
        examples: [
          ['List the nodes', 'skein node list'],
          ['Include labels, tools and addresses', 'skein node list -o wide'],
        ],
      })
      .addOption(outputOption()),
  ).action(action(context, (flags: NodeFlags) => list(context.io, flags)));
  withNode(
    node
      .command('view <node>')
      .document({
        summary: "Show a node's resources and running modules",
        examples: [['Show the node named anser', 'skein node view anser']],
      })
      .addOption(outputOption()),
  ).action(action(context, (name: string, flags: NodeFlags) => view(context.io, name, flags)));
  addDrain(
    node
      .command('drain <node>')
      .document({
        summary: 'Stop scheduling modules on a node',
        details: [
          'Modules that are already running on the node finish normally.',
          'With `--deadline`, the command waits for them. If any still run at the deadline, it lists them and exits with 124. They continue, and the node stays drained. To requeue them, run `skein stop --now` on that node.',
        ],
        examples: [
          ['Drain a node before maintenance', 'skein node drain anser'],
          ['Wait up to ten minutes for its modules', 'skein node drain anser --deadline 10m'],
        ],
      })
      .option(
        '--deadline <duration>',
        "Wait at most this long for the node's modules to end",
        duration,
      ),
    context,
    'drain',
  );
  addDrain(
    node.command('undrain <node>').document({
      summary: 'Resume scheduling modules on a drained node',
      examples: [['Put a node back into service', 'skein node undrain anser']],
    }),
    context,
    'undrain',
  );
  withWrite(
    node
      .command('vouch <node>')
      .document({
        summary: 'Confirm that an unreachable node is off (manual fencing)',
        details: [
          'An unreachable node may still be running exclusive modules: those that are `effectful` or hold a `mutex` or `limit`. The cluster does not start them elsewhere until the node returns or is confirmed to be off.',
          'Check that the node really is off. Otherwise an exclusive module may run on two nodes at once. To automate the check, start the nodes with `--fence`.',
        ],
        examples: [['Confirm that the node anser is off', 'skein node vouch anser']],
      })
      .option(
        '--by <name>',
        'Record who confirmed that the node is off (default: the current user)',
      )
      .addOption(outputOption()),
  ).action(action(context, (name: string, flags: VouchFlags) => vouch(context.io, name, flags)));
  addRemove(node, context);
  addWake(node, context);
};

function addWake(node: Parameters<AddCommand>[0], context: CommandContext): void {
  withNode(
    node
      .command('wake <node>')
      .document({
        summary: 'Wake a node by Wake-on-LAN',
        details: [
          'The node must have been started with `--wake-on-lan`, and another node in its subnet must be online. It is woken even outside its `--hours`, but then takes no work.',
        ],
        examples: [['Wake the node anser', 'skein node wake anser']],
      })
      .addOption(outputOption()),
  ).action(action(context, (name: string, flags: NodeFlags) => wake(context.io, name, flags)));
}

function addRemove(node: Parameters<AddCommand>[0], context: CommandContext): void {
  withWrite(
    node
      .command('remove <node>')
      .alias('rm')
      .document({
        summary: 'Remove an offline node',
        details: [
          'The node is no longer listed, and no longer counts against the health of the cluster. Run this on any other node. A node that is online must be stopped first.',
          'A removed node that returns with the cluster key joins again. Removing a node does not confirm that it is off; see `skein node vouch`.',
        ],
        examples: [['Forget a node that will not return', 'skein node remove anser']],
      })
      .addOption(outputOption()),
  ).action(action(context, (name: string, flags: NodeFlags) => remove(context.io, name, flags)));
}

function addDrain(command: Command, context: CommandContext, verb: 'drain' | 'undrain'): void {
  withWrite(command.addOption(outputOption())).action(
    action(context, (name: string, flags: DrainFlags) => drain(context.io, name, verb, flags)),
  );
}

/** This column is shown only if at least one node reports a condition. */
const conditionsColumn: Column<NodeJson> = {
  head: 'CONDITIONS',
  cell: ({ troubles = [] }) => oneLine(troubles.map(({ code }) => code).join(',')),
};

/** This column is shown only if at least one node has GPUs to assign. */
const gpusColumn: Column<NodeJson> = {
  head: 'GPUS',
  cell: ({ gpusUsed = [], capabilities: { gpuDevices } }) =>
    gpuDevices === undefined ? '' : `${gpusUsed.length}/${gpuDevices.length}`,
};

const versionColumn: Column<NodeJson> = { head: 'VERSION', cell: (node) => oneLine(node.version) };

/** These columns come last, because scripts pick the others by position. */
const buildColumns: Column<NodeJson>[] = [
  { head: 'COMMIT', cell: (node) => oneLine(shortCommit(node.commit)) },
  { head: 'LEVEL', cell: (node) => String(node.level ?? '') },
];

const columns: Column<NodeJson>[] = [
  { head: 'NAME', cell: (node) => `${oneLine(node.name)}${node.self ? '*' : ''}` },
  { head: 'PEER', cell: (node) => shortPeer(node.nodeId) },
  { head: 'ROLE', cell: (node) => node.role },
  { head: 'STATE', cell: stateText },
  { head: 'SLOTS', cell: (node) => `${node.slotsUsed}/${node.capabilities.slots}` },
  { head: 'LOAD', cell: (node) => node.load.toFixed(2) },
  { head: 'SEEN', cell: (node) => (node.self ? 'now' : shortSpan(node.lastSeenMs)) },
  {
    head: 'OS/ARCH',
    cell: (node) => oneLine(`${node.capabilities.os}/${node.capabilities.arch}`),
    wide: true,
  },
  { head: 'LABELS', cell: (node) => pairs(node.capabilities.labels), wide: true },
  { head: 'TOOLS', cell: (node) => toolsText(node.capabilities), wide: true },
  { ...versionColumn, wide: true },
  { head: 'TRANSPORT', cell: (node) => node.transport ?? '', wide: true },
  { head: 'ADDRESSES', cell: (node) => oneLine(node.addresses.join(',')), wide: true },
  { head: 'ID', cell: (node) => node.nodeId, wide: true },
];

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
  return pairs(Object.fromEntries(Object.entries(tools).filter(([name]) => !isOwnTool(name))));
}

function pairs(values: Readonly<Record<string, string>>): string {
  return oneLine(
    Object.entries(values)
      .map(([key, value]) => (value === '' ? key : `${key}=${value}`))
      .join(','),
  );
}

async function list(io: CliIo, flags: NodeFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<NodeListJson>('/api/v1/nodes');
  const paint = painter(hasColour(io, io.stdout));
  const shown = columns.map((column) => redIfOffline(column, paint));
  printList(io, flags.output, {
    whole,
    rows: whole.nodes,
    columns: [
      ...shown,
      ...(whole.nodes.some(({ capabilities }) => capabilities.gpuDevices) ? [gpusColumn] : []),
      ...(whole.nodes.some(({ troubles }) => troubles !== undefined) ? [conditionsColumn] : []),
      ...(flags.output === 'wide' ? [] : [versionColumn]),
      ...buildColumns,
    ],
    name: (node) => node.name,
    empty: 'No nodes.',
  });
  return exitCodes.ok;
}

async function view(io: CliIo, name: string, flags: NodeFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  const node = await client.get<NodeJson>(`/api/v1/nodes/${encodeURIComponent(name)}`);
  const work = await client.get<NodeWorkJson>(
    `/api/v1/nodes/${encodeURIComponent(node.nodeId)}/modules`,
  );
  printOne(io, flags.output, { ...node, work }, node.name, () => describe(node, work, io.now()));
  return exitCodes.ok;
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

function describe(node: NodeJson, work: NodeWorkJson, now: number): string {
  const { capabilities } = node;
  const rows: [string, string][] = [
    ['Node', `${oneLine(node.name)} (${node.nodeId})${node.self ? ', serving this request' : ''}`],
    [
      'State',
      `${stateText(node)}, ${node.role}${node.self ? '' : `, last seen ${shortSpan(node.lastSeenMs)} ago`}`,
    ],
    ...(node.troubles ?? []).map((trouble): [string, string] => [
      'Condition',
      nodeConditionText(trouble),
    ]),
    ['Slots', `${node.slotsUsed} of ${capabilities.slots} in use, load ${node.load.toFixed(2)}`],
    [
      'Download',
      node.receiveBytesPerSecond === 0
        ? 'speed not measured yet'
        : `${sizeText(node.receiveBytesPerSecond)}/s`,
    ],
    ['Memory', sizeText(capabilities.memory)],
    ['System', oneLine(systemText(capabilities))],
    ['CPU', oneLine(capabilities.cpuModel ?? 'unknown')],
    ['Type', oneLine(capabilities.machineType ?? 'unknown')],
    ['Labels', pairs(capabilities.labels)],
    ['Tools', toolsText(capabilities)],
    ...gpuRows(node),
    ...Object.values(capabilities.probeFailures ?? {}).map((error): [string, string] => [
      'Probe',
      oneLine(error),
    ]),
    ['Functions', oneLine(capabilities.functions.join(', '))],
    ...(node.transport === undefined ? [] : [['Transport', node.transport] as [string, string]]),
    ['Addresses', oneLine(node.addresses.join(', '))],
    ['Version', oneLine(buildText(node))],
  ];
  const lines = rows.map(
    ([head, text]) => `${`${head}:`.padEnd(11)}${text === '' ? 'none' : text}`,
  );
  return [...lines, ...workLines(work, now)].join('\n');
}

function workLines(work: NodeWorkJson, now: number): string[] {
  const shown = work.modules
    .slice(0, MODULES_SHOWN_MAX)
    .map(
      ({ shortId, module, startedAt }) =>
        `  ${shortId}/${oneLine(module)} for ${shortSpan(now - timeOf(startedAt))}`,
    );
  if (work.count > shown.length) shown.push(`  … and ${work.count - shown.length} more`);
  return [
    `Running:   ${work.count === 0 ? 'nothing' : formatCount(work.count, 'module')}`,
    ...shown,
  ];
}

/** The maximum number of running modules that `node view` lists; `-o json` has more. */
const MODULES_SHOWN_MAX = 20;

async function vouch(io: CliIo, name: string, flags: VouchFlags): Promise<ExitCode> {
  const by = flags.by ?? io.env['USER'] ?? io.env['USERNAME'];
  const status = await sendWrite<StatusJson>(
    io,
    clientFor(io, flags),
    `/api/v1/nodes/${encodeURIComponent(name)}:vouch`,
    { body: by === undefined ? {} : { by }, requestKey: flags.requestKey },
  );
  printOne(
    io,
    flags.output,
    status,
    name,
    () =>
      `${oneLine(name)} is confirmed to be off; modules will stop waiting for it in a few seconds\n${VOUCH_WARNING}`,
  );
  return exitCodes.ok;
}

async function remove(io: CliIo, name: string, flags: NodeFlags): Promise<ExitCode> {
  const status = await sendWrite<StatusJson>(
    io,
    clientFor(io, flags),
    `/api/v1/nodes/${encodeURIComponent(name)}:remove`,
    { requestKey: flags.requestKey },
  );
  const shown = oneLine(name);
  const isAwaited = status.apart?.nodes.some((node) => node.name === name) === true;
  const next = status.apart?.yields
    ? 'Earlier runs still wait for it. If it is permanently lost: skein cluster recover'
    : `Exclusive modules still wait for it. If it is off: skein node vouch ${shown}`;
  printOne(
    io,
    flags.output,
    status,
    name,
    () => `${shown} was removed; it is listed again if it returns${isAwaited ? `\n${next}` : ''}`,
  );
  return exitCodes.ok;
}

async function wake(io: CliIo, name: string, flags: NodeFlags): Promise<ExitCode> {
  const path = `/api/v1/nodes/${encodeURIComponent(name)}:wake`;
  const sent = await clientFor(io, flags).post<WakeJson>(path);
  const text = `${oneLine(sent.sentBy)} is sending a Wake-on-LAN packet to ${oneLine(name)}`;
  printOne(io, flags.output, sent, name, () => text);
  return exitCodes.ok;
}

async function drain(
  io: CliIo,
  name: string,
  verb: 'drain' | 'undrain',
  flags: DrainFlags,
): Promise<ExitCode> {
  const node = await sendWrite<NodeJson>(
    io,
    clientFor(io, flags),
    `/api/v1/nodes/${encodeURIComponent(name)}:${verb}`,
    { requestKey: flags.requestKey },
  );
  if (flags.deadline !== undefined) return finishDrain(io, node, flags.deadline, flags);
  printOne(io, flags.output, node, node.name, () =>
    verb === 'drain'
      ? `${oneLine(node.name)} is draining: it finishes its running modules and receives no new ones`
      : `${oneLine(node.name)} accepts modules again`,
  );
  return exitCodes.ok;
}

async function finishDrain(
  io: CliIo,
  { name, nodeId }: NodeJson,
  deadlineMs: number,
  flags: NodeFlags,
): Promise<ExitCode> {
  const shown = oneLine(name);
  line(io.stderr, `${shown} is draining; waiting for its modules to end`);
  const { node, work, isComplete } = await waitForDrain(clientFor(io, flags), nodeId, deadlineMs);
  printOne(io, flags.output, { ...node, work }, name, () =>
    isComplete
      ? `${shown} is ${node.state === 'dead' ? 'offline' : 'drained'} and has no modules`
      : workLines(work, io.now()).join('\n'),
  );
  if (isComplete) return exitCodes.ok;
  line(
    io.stderr,
    node.state === 'draining'
      ? `The deadline passed, and ${shown} is still busy. It stays drained. To requeue its modules, run \`skein stop --now\` on that node.`
      : `The deadline passed, and ${shown} is ${stateText(node)} instead of drained. Check it with \`skein node view\`.`,
  );
  return exitCodes.timeout;
}
