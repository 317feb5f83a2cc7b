/** `skein doctor`: checks this host and its links to other nodes. */
import { parseAddress } from '../../../options/values.ts';
import type { Check } from '../../doctor/check.ts';
import { exitCodes } from '../../exit-codes.ts';
import { hasColour, line, type CliIo } from '../../io.ts';
import { oneLine, painter } from '../../output/format.ts';
import { printData } from '../../output/output.ts';
import { defineCommand } from '../../command.ts';
import { outputAs, repeatable } from '../../options.ts';

const colours = { pass: 'green', warn: 'yellow', fail: 'red', skip: 'dim' } as const;
const NAME_WIDTH = 13;

export const doctorCommand = defineCommand({
  usage: 'doctor',
  summary: 'Check this host and its connections to other nodes',
  details: [
    'On this host, the command checks versions, configuration, key, ports, firewall, mDNS, tools, disk, limits and isolation. For up to eight known nodes and bootstrap addresses, it checks the connection, key, cluster name, version, round trip, bandwidth and clock skew.',
    'It changes nothing and needs no running node. Each check passes or says what to do. The exit code is 1 if a check fails; warnings do not affect it.',
  ],
  reference: 'src/cli/commands/setup/doctor.md',
  examples: [
    ['Check this host and the nodes that it knows', 'skein doctor'],
    ['Find out why a node cannot be reached', 'skein doctor --peer 192.168.1.5:9000'],
  ],
  options: {
    '--peer <addr>': repeatable(
      'Check the node at this address instead of the known ones (repeatable)',
    ),
    '--data-dir <dir>': 'Check the local node that uses this data directory',
    ...outputAs('table', ['table', 'json', 'yaml']),
  },
  async run({ io, flags: { peer = [], dataDir, output } }) {
    const peers = peer.map((text) => parseAddress(text, '--peer'));
    const { examine } = await import('../../doctor/examine.ts');
    const checks = await examine(io, { peers, dataDir });
    const ok = checks.every(({ status }) => status !== 'fail');
    if (output === 'table') printReport(io, checks);
    else printData(io, output, { ok, checks });
    return ok ? exitCodes.ok : exitCodes.runFailed;
  },
});

function printReport(io: CliIo, checks: readonly Check[]): void {
  const paint = painter(hasColour(io, io.stdout));
  for (const [peer, group] of Map.groupBy(checks, (check) => check.peer)) {
    line(io.stdout, paint('bold', peer === undefined ? 'This host' : `Peer ${peer}`));
    for (const { check, status, detail, advice } of group) {
      line(
        io.stdout,
        `  ${paint(colours[status], status)}  ${check.padEnd(NAME_WIDTH)}${oneLine(detail)}`,
      );
      for (const text of advice?.split('\n') ?? []) line(io.stdout, `        ${text}`);
    }
    line(io.stdout, '');
  }
  const count = (wanted: Check['status']): number =>
    checks.filter(({ status }) => status === wanted).length;
  line(
    io.stdout,
    `Passed: ${count('pass')}. Warnings: ${count('warn')}. Failed: ${count('fail')}.`,
  );
}
