/** Runs the measurements of `skein bench` in turn, and prints or saves the report. */
import { open, type FileHandle } from 'node:fs/promises';
import { resolve } from 'node:path';
import { SkeinError } from '../../../errors.ts';
import * as limits from '../../../io/libp2p/bench/limits.ts';
import { invalid, parseBytes } from '../../../options/values.ts';
import { clientFor } from '../../client/connect.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { printData } from '../../output/output.ts';
import { measureClient } from './client-link.ts';
import { byTransport, chooseNodes, measureLinks } from './links.ts';
import { measureModules } from './modules.ts';
import { reportText, type BenchReport } from './report.ts';
import type { BenchSession } from './session.ts';
import type { BenchFlags } from './flags.ts';

export async function bench(io: CliIo, flags: BenchFlags): Promise<ExitCode> {
  const stop = new AbortController();
  const session: BenchSession = {
    ...limitsOf(flags),
    client: clientFor(io, flags),
    signal: stop.signal,
    notes: [],
    warn: (text) => line(io.stderr, text),
  };
  const file = await openReportFile(io, flags.json);
  // A second signal finds no listener, and so ends the process without waiting for the cleanup.
  const offs = (['SIGINT', 'SIGTERM'] as const).map((signal) =>
    io.onSignal(signal, () => {
      for (const off of offs) off();
      stop.abort();
    }),
  );
  try {
    const report = await measure(io, session, flags.node ?? []);
    if (report === undefined) return exitCodes.interrupted;
    if (flags.json === '-') printData(io, 'json', report);
    else line(io.stdout, reportText(report));
    await file?.truncate();
    await file?.writeFile(`${JSON.stringify(report, null, 2)}\n`);
    return exitCodes.ok;
  } finally {
    for (const off of offs) off();
    await file?.close();
  }
}

function limitsOf({ duration = 1000, maxBytes = '128MiB' }: BenchFlags): BenchReport['limits'] {
  const bytesMax = Math.floor(parseBytes(maxBytes, '--max-bytes'));
  if (bytesMax < limits.BENCH_BYTES_MIN || bytesMax > limits.BENCH_BYTES_MAX)
    throw invalid('--max-bytes', maxBytes, 'from 1MiB to 1GiB');
  if (duration < limits.BENCH_MS_MIN || duration > limits.BENCH_MS_MAX)
    throw invalid('--duration', `${duration}ms`, 'from 100ms to 10s');
  return { durationMs: Math.round(duration), bytesMax };
}

/** Opens the file early, to report a wrong path at once. An earlier report stays until the end. */
async function openReportFile(io: CliIo, path = '-'): Promise<FileHandle | undefined> {
  if (path === '-') return undefined;
  return open(resolve(io.cwd, path), 'a').catch((error: Error) => {
    throw new SkeinError('OPTION_INVALID', `--json: cannot write ${path} (${error.message})`);
  });
}

/** Returns undefined if the user interrupted it. */
async function measure(
  io: CliIo,
  session: BenchSession,
  names: readonly string[],
): Promise<BenchReport | undefined> {
  const { client, signal, notes, durationMs, bytesMax } = session;
  const startedAt = new Date(io.now()).toISOString();
  const status = await client.call('GET /api/v1/status');
  const { nodes } = await client.call('GET /api/v1/nodes');
  const chosen = chooseNodes(nodes, names, notes);
  // Only an admin can list tokens. Any other role could create runs and files, but not delete them.
  await client.call('GET /api/v1/tokens').catch((error: SkeinError) => {
    if (error.data['status'] === 403) throw error;
  });
  const busy = nodes.filter(({ slotsUsed, state }) => slotsUsed > 0 && state !== 'dead');
  if (busy.length > 0)
    notes.push(
      `Busy with other work, which affects the figures: ${busy.map(({ name }) => name).join(', ')}.`,
    );
  const pairs = chosen.length * (chosen.length - 1);
  line(io.stderr, `Measuring modules, the connection to ${status.node.name}, and ${pairs} links…`);
  try {
    const modules = await measureModules(session, status, nodes);
    signal.throwIfAborted();
    const local = await measureClient(session);
    const links = await measureLinks(session, chosen);
    signal.throwIfAborted();
    const { name: node, version } = status.node;
    const about = { startedAt, cluster: status.clusterName, node, version };
    const transports = byTransport(links);
    return { ...about, limits: { durationMs, bytesMax }, modules, local, links, transports, notes };
  } catch (error) {
    if (error === signal.reason) return undefined;
    throw error;
  }
}
