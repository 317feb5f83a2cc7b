/** The result of `skein bench`, and its text form. */
import { oneLine } from '../../output/format.ts';
import { table, type Column } from '../../output/table.ts';
import type { ClientFigures } from './client-link.ts';
import type { Link, TransportFigures } from './links.ts';
import type { ModuleFigures } from './modules.ts';

export interface BenchReport {
  readonly startedAt: string;
  readonly cluster: string;
  /** The node that served the command. */
  readonly node: string;
  readonly version: string;
  readonly limits: { readonly durationMs: number; readonly bytesMax: number };
  readonly modules: ModuleFigures | null;
  readonly local: ClientFigures;
  readonly links: readonly Link[];
  readonly transports: readonly TransportFigures[];
  readonly notes: readonly string[];
}

const reasons: Readonly<Record<Link['status'], string>> = {
  measured: '',
  unreachable: 'no connection',
  busy: 'another benchmark is running',
  failed: 'the transfer broke off or stalled',
};

const figureColumns: Column<Partial<TransportFigures>>[] = [
  { head: 'ROUND TRIP', cell: ({ roundTripMs: ms }) => (ms === undefined ? '' : `${ms} ms`) },
  {
    head: 'BANDWIDTH',
    cell: ({ bytesPerSecond: rate }) => (rate === undefined ? '' : rateText(rate)),
  },
];

const transportColumn: Column<Partial<TransportFigures>> = {
  head: 'TRANSPORT',
  cell: ({ transport = '' }) => transport,
};

export function reportText({
  node,
  modules,
  local,
  links,
  transports,
  notes,
}: BenchReport): string {
  const sections = [
    ...(modules === null ? [] : [modulesText(modules)]),
    [
      `Between this command and ${oneLine(node)}`,
      `Round trip:  ${local.roundTripMs} ms`,
      `Upload:      ${rateText(local.uploadBytesPerSecond)}`,
      `Download:    ${rateText(local.downloadBytesPerSecond)}`,
    ].join('\n'),
  ];
  if (links.length > 0) sections.push(linksText(links));
  const counted: Column<TransportFigures> = { head: 'LINKS', cell: (row) => String(row.links) };
  if (transports.length > 0)
    sections.push(
      `Median per transport\n${table(transports, [transportColumn, counted, ...figureColumns], false)}`,
    );
  if (notes.length > 0) sections.push(notes.map(oneLine).join('\n'));
  return sections.join('\n\n');
}

function modulesText({ chainMs, perSecond, nodes }: ModuleFigures): string {
  const columns: Column<(typeof nodes)[number]>[] = [
    { head: 'NODE', cell: ({ node }) => node },
    { head: 'MODULES', cell: ({ modules }) => String(modules) },
    { head: 'TIME PER MODULE', cell: ({ medianMs }) => `${medianMs} ms` },
  ];
  return [
    'Empty modules',
    `In a chain:   ${chainMs} ms each`,
    `In parallel:  ${perSecond} per second`,
    table(nodes, columns, false),
  ].join('\n');
}

function linksText(links: readonly Link[]): string {
  const columns: Column<Link>[] = [
    { head: 'FROM', cell: ({ from }) => from },
    { head: 'TO', cell: ({ to }) => to },
    transportColumn,
    ...figureColumns,
  ];
  if (links.some(({ status }) => status !== 'measured'))
    columns.push({ head: 'NOT MEASURED', cell: ({ status }) => reasons[status] });
  return `Between nodes\n${table(links, columns, false)}`;
}

/** Formats a rate in decimal units, as networks are specified: `11.7 MB/s (93.6 Mbit/s)`. */
function rateText(bytesPerSecond: number): string {
  const millions = (value: number): number => Number((value / 1e6).toPrecision(3));
  return `${millions(bytesPerSecond)} MB/s (${millions(8 * bytesPerSecond)} Mbit/s)`;
}
