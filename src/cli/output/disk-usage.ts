/** Shows what takes the disk space of nodes, why it stays, and how to free it. */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { roughDuration } from '../../core/text/duration.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import { shortSize } from '../../core/text/size.ts';
import type { DiskUsageJson } from '../../http/routes/disk-usage.ts';
import { sanitize } from '../../terminal/sanitize.ts';
import { localTime, timeOf } from './format.ts';
import { table, type Column } from './table.ts';

type NodeUsage = DiskUsageJson['nodes'][number];
type Holding = NodeUsage['holdings'][number];

/** One holding, added up over the nodes that have it. */
interface Row extends Holding {
  readonly nodes: string[];
}

interface Wording {
  readonly why: string;
  /** How long the files stay, if no time is known. */
  readonly stays?: string;
  readonly advice?: string;
}

const ROWS_SHOWN = 15;
const NODES_NAMED = 3;
const COMMANDS_SHOWN = 5;
const MINUTE_MS = 60_000;
const NOT_COUNTED =
  "Not counted: each node's `log` directory (which reserves up to 16 MiB), Git mirrors, the container engine's storage and running modules.";
const DELETE_RUN =
  "To free a run's results, use `skein runs rm RUN` and then `skein blob gc --all-nodes --wait`.";
const DELETE_CACHE =
  'Find a cache with `skein cache list`, and delete it with `skein cache rm KEY`.';

const wordings: Record<Holding['reason'], Wording> = {
  pinned: {
    why: 'pinned',
    stays: 'until unpinned',
    advice: 'Unpin a blob with `skein blob unpin CID` on its node.',
  },
  'kept-run': {
    why: 'kept run',
    stays: 'until released',
    advice: 'Release a kept run with `skein runs release RUN`.',
  },
  trigger: { why: 'files of triggers', stays: 'until the trigger is removed' },
  history: { why: 'history of runs', stays: 'until it expires' },
  'unfinished-run': { why: 'unfinished run', stays: 'at least until it ends' },
  'run-record': { why: 'values and logs', stays: 'as long as the run', advice: DELETE_RUN },
  partition: {
    why: 'unreachable nodes may need it',
    stays: 'until they return',
    advice: '`skein status` names the unreachable nodes, and what to do if they will not return.',
  },
  'cached-result': { why: 'cached result', stays: 'until `cache-age` ends', advice: DELETE_RUN },
  'retained-run': { why: 'finished run', advice: DELETE_RUN },
  cache: { why: 'caches and images', advice: DELETE_CACHE },
  environment: { why: 'package environments', stays: 'until evicted', advice: DELETE_CACHE },
  'deleted-run': { why: 'deleted, but recently used' },
  'in-transit': { why: 'in use', stays: 'until no longer needed' },
  unreferenced: {
    why: 'uploads and other files of no run',
    advice:
      'A submission may still need a file of no run. If you know better, use `skein blob list` and `skein blob rm CID` on its node.',
  },
  expired: {
    why: 'expired',
    stays: 'until the next collection',
    advice: 'Delete expired files now with `skein blob gc --all-nodes`.',
  },
  'kept-directory': { why: 'directories of --keep-failed' },
};

/** @param hasSwept Whether to show what was freed instead of what can be. */
export function nodesTable({ nodes }: DiskUsageJson, hasSwept: boolean): string {
  const size = (node: NodeUsage, bytes: number): string =>
    node.status === 'ok' || bytes > 0 ? shortSize(bytes) : '';
  const expired = ({ holdings }: NodeUsage): number =>
    totalBytes(holdings.filter(({ reason }) => reason === 'expired'));
  const columns: Column<NodeUsage>[] = [
    { head: 'NODE', cell: ({ name }) => name },
    { head: 'USED', cell: (node) => size(node, totalBytes(node.holdings)) },
    hasSwept
      ? { head: 'FREED', cell: (node) => size(node, node.freedBytes) }
      : { head: 'CAN BE FREED', cell: (node) => size(node, expired(node)) },
  ];
  if (nodes.some(({ status }) => status !== 'ok')) columns.push({ head: 'NOTE', cell: noteOf });
  return table(nodes, columns, false);
}

function noteOf({ status, error }: NodeUsage): string {
  switch (status) {
    case 'ok':
      return '';
    case 'offline':
      return 'offline; its files stay until it returns';
    case 'failed':
      return error;
  }
}

/** Returns a table of what the nodes store and the advice on it. */
export function holdingParagraphs(usage: DiskUsageJson, now: number, isWide: boolean): string[] {
  const rows = rowsOf(usage);
  if (rows.length === 0) return [NOT_COUNTED];
  const shown = isWide ? rows : rows.slice(0, ROWS_SHOWN);
  const hidden = rows.slice(shown.length);
  const columns: Column<Row>[] = [
    { head: 'RUN', cell: ({ runId, name }) => `${runId.split('-')[0]} ${name}`.trim() },
    { head: 'SIZE', cell: ({ bytes }) => shortSize(bytes) },
    {
      head: 'NODES',
      cell: ({ nodes }) =>
        isWide || nodes.length <= NODES_NAMED ? nodes.join(', ') : `${nodes.length} nodes`,
    },
    { head: 'REASON', cell: (row) => wordingOf(row).why },
    { head: 'STAYS', cell: (row) => staysText(row, now) },
  ];
  const lines = [table(shown, columns, isWide)];
  if (hidden.length > 0)
    lines.push(`and ${hidden.length} more (${shortSize(totalBytes(hidden))}); see -o wide`);
  lines.push(NOT_COUNTED);
  const advice = [
    ...new Set(shown.flatMap((row) => wordingOf(row).advice ?? [])),
    ...keptDirectoryAdvice(usage, isWide),
  ];
  return [lines.join('\n'), advice.join('\n')].filter((text) => text !== '');
}

/** Returns the size of the deleted runs' files that cannot be freed yet, and when they all can. */
export function protectedFiles(
  usage: DiskUsageJson,
): { bytes: number; until: number; runIds: Set<string> } | undefined {
  const waiting = rowsOf(usage).filter(({ reason }) => reason === 'deleted-run');
  if (waiting.length === 0) return undefined;
  const until = waiting.reduce((last, row) => Math.max(last, timeOf(row.until)), 0);
  return { bytes: totalBytes(waiting), until, runIds: new Set(waiting.map(({ runId }) => runId)) };
}

/** Returns a sentence on when the files of deleted runs can be freed, if any have to wait. */
export function collectLaterAdvice(usage: DiskUsageJson): string[] {
  const waiting = protectedFiles(usage);
  if (waiting === undefined) return [];
  const nextMinute = new Date(Math.ceil(waiting.until / MINUTE_MS) * MINUTE_MS);
  const clock = localTime(nextMinute.toISOString()).slice('YYYY-MM-DD '.length, -':SS'.length);
  return [
    `${shortSize(waiting.bytes)} of deleted runs can be freed at ${clock}. To wait and free it then: skein blob gc --all-nodes --wait`,
  ];
}

/** Returns the commands that delete the directories of `--keep-failed`, largest first. */
function keptDirectoryAdvice({ nodes }: DiskUsageJson, isWide: boolean): string[] {
  const commands: { readonly text: string; readonly bytes: number }[] = [];
  for (const { name, keptPath, holdings } of nodes)
    for (const { reason, runId, bytes } of holdings) {
      if (reason !== 'kept-directory' || runId === '' || keptPath === '') continue;
      // Without -f, the command fails visibly on a node that hides the directory from modules.
      const script = `rm -r ${shellQuote(`${keptPath}/${runId}`)}.*`;
      const text = `skein exec --node ${shellQuote(name)} --shell -- ${shellQuote(script)}`;
      // Escaping a control character would change the path that is deleted.
      if (sanitize(text) === text && !text.includes('\n')) commands.push({ text, bytes });
    }
  if (commands.length === 0) return [];
  commands.sort((a, b) => b.bytes - a.bytes);
  const shown = isWide ? commands : commands.slice(0, COMMANDS_SHOWN);
  const lines = [
    "Delete a run's --keep-failed directories (if the node isolates modules or takes no work, log in and run the `rm` there):",
    ...shown.map(({ text }) => `  ${text}`),
  ];
  if (shown.length < commands.length)
    lines.push(`  and ${commands.length - shown.length} more; see -o wide`);
  return lines;
}

/** A newer node may give a reason that this version does not know. */
function wordingOf({ reason }: Holding): Wording {
  return wordings[reason] ?? { why: reason };
}

function staysText(row: Row, now: number): string {
  if (row.until === null) return wordingOf(row).stays ?? '';
  const left = roughDuration(Math.max(0, Date.parse(row.until) - now));
  return row.reason === 'deleted-run' ? `for at least ${left}` : `for ${left}`;
}

function rowsOf({ nodes }: DiskUsageJson): Row[] {
  const rows = new Map<string, Row>();
  for (const node of nodes)
    for (const holding of node.holdings) {
      const key = `${holding.reason} ${holding.runId}`;
      const row = getOrCreate(rows, key, (): Row => ({ ...holding, bytes: 0, nodes: [] }));
      row.bytes += holding.bytes;
      row.nodes.push(node.name);
      if ((holding.until ?? '') > (row.until ?? '')) row.until = holding.until;
    }
  return [...rows.values()].toSorted((a, b) => b.bytes - a.bytes);
}

function totalBytes(holdings: readonly Holding[]): number {
  return holdings.reduce((sum, { bytes }) => sum + bytes, 0);
}
