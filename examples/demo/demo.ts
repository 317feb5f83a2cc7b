/**
 * `npm run demo` starts three nodes, kills the leader during a run, and checks independently that
 * no result was lost or recorded twice. It takes about half a minute, and uses only loopback and a
 * temporary directory.
 */
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { styleText } from 'node:util';
import { compileRun, loadPipeline } from '../../src/index.ts';
import type { LoginLinkJson } from '../../src/http/routes/session.ts';
import type { StatusJson } from '../../src/http/views/cluster.ts';
import type { AcceptedJson, RunJson } from '../../src/http/views/runs.ts';
import { gatherEvidence, type Evidence } from './count.ts';
import { NodeProcess, type LogLine } from './node-process.ts';
import { until } from './until.ts';

const NAMES = ['anser', 'branta', 'chen'];
const TO_OPEN_MS = 5000;

const began = performance.now();
const paint = process.stdout.isTTY && process.env['NO_COLOR'] === undefined;
const colour = (style: Parameters<typeof styleText>[0], text: string): string =>
  paint ? styleText(style, text) : text;

function say(text: string): void {
  const seconds = ((performance.now() - began) / 1000).toFixed(1).padStart(5);
  process.stdout.write(`${colour('gray', `${seconds} s`)}  ${text}\n`);
}

/** Prints the events of a node's log that are interesting in the demo. */
function narrate(node: NodeProcess, line: LogLine): void {
  const name = colour('cyan', node.name);
  if (line.event === 'cell-founded') say(`${name} created a new cluster`);
  if (line.event === 'cell-joining') say(`${name} is joining the cluster`);
  if (line.event === 'leader-elected')
    say(`${name} ${colour('bold', 'is the leader')} (term ${String(line['term'])})`);
}

async function startNodes(root: string): Promise<NodeProcess[]> {
  const env = { XDG_CONFIG_HOME: path.join(root, 'config') };
  const common = ['--no-mdns', '--cluster-name', 'demo', '--slots', '4'];
  const start = (name: string, args: string[]): NodeProcess =>
    new NodeProcess({
      name,
      dataDir: path.join(root, name),
      args: [...common, ...args],
      env,
      line: narrate,
    });
  const first = start(NAMES[0]!, []);
  const address = await first.address();
  const others = NAMES.slice(1).map((name) => start(name, ['--bootstrap', address]));
  await Promise.all(others.map((node) => node.started));
  return [first, ...others];
}

async function threeVoters(nodes: readonly NodeProcess[]): Promise<StatusJson> {
  return until('three voters', async () => {
    const statuses = await Promise.all(nodes.map((node) => node.get<StatusJson>('/api/v1/status')));
    return statuses.every((status) => status.voters.length === NAMES.length && status.quorum)
      ? statuses[0]
      : undefined;
  });
}

/** Returns a link that logs one browser in to the node's web UI. */
async function loginLink(node: NodeProcess): Promise<string> {
  const { login } = await node.post<LoginLinkJson>('/api/v1/session:link');
  return `${await node.url()}/#login=${login}`;
}

const done = (run: RunJson): number =>
  run.modules.succeeded + run.modules.failed + run.modules.skipped + run.modules.cancelled;

function bar(run: RunJson): string {
  const width = 24;
  const filled = Math.round((width * done(run)) / run.modules.total);
  return `${'▓'.repeat(filled)}${'░'.repeat(width - filled)} ${done(run)}/${run.modules.total}`;
}

interface Takeover {
  readonly leader: string;
  readonly electedMs: number;
  readonly claimedMs: number;
}

/**
 * Measures the time from the kill to the election and to the next claim. All timestamps come from
 * this machine's clock, so they are comparable.
 */
async function takeover(
  nodes: readonly NodeProcess[],
  killedAt: number,
  contact: NodeProcess,
  runId: string,
): Promise<Takeover> {
  const elected = await until('a new leader', () => {
    for (const node of nodes) {
      const line = node.lines.find(
        ({ event, time }) => event === 'leader-elected' && Date.parse(time) >= killedAt,
      );
      if (line !== undefined) return { node, at: Date.parse(line.time) };
    }
    return undefined;
  });
  const claimedAt = await until('the next claim', async () => {
    const run = await contact.get<RunJson>(`/api/v1/runs/${runId}`);
    const starts = run.moduleList
      .map((module) => Date.parse(module.startedAt ?? ''))
      .filter((at) => at >= elected.at);
    return starts.length === 0 ? undefined : Math.min(...starts);
  });
  return {
    leader: elected.node.name,
    electedMs: elected.at - killedAt,
    claimedMs: claimedAt - killedAt,
  };
}

async function follow(
  contact: NodeProcess,
  runId: string,
  enough: (run: RunJson) => boolean,
): Promise<RunJson> {
  let shown = 0;
  return until('the run', async () => {
    const run = await contact.get<RunJson>(`/api/v1/runs/${runId}`);
    const share = Math.floor((6 * done(run)) / run.modules.total);
    if (share > shown) say(bar(run));
    shown = Math.max(shown, share);
    return enough(run) ? run : undefined;
  });
}

async function run(root: string, nodes: NodeProcess[]): Promise<boolean> {
  const ledger = path.join(root, 'ledger.txt');
  const report = path.join(root, 'audit-report.md');
  const status = await threeVoters(nodes);
  say(`the cluster has three voters, so any one node can fail`);
  const spec = await compileRun(
    await loadPipeline(path.join(import.meta.dirname, '../audit/pipeline.ts')),
    { ledger, report },
  );
  let contact = nodes.find((node) => node.name !== status.leader)!;
  say(`web UI: ${colour('bold', await loginLink(contact))}`);
  // Give the user time to open the web UI.
  if (process.stdout.isTTY) await sleep(TO_OPEN_MS);
  const { runId } = await contact.post<AcceptedJson>('/api/v1/runs', { spec });
  say(
    `submitted the audit through ${colour('cyan', contact.name)}: ${spec.modules.length} modules`,
  );
  await follow(contact, runId, (view) => done(view) * 3 >= view.modules.total);
  // On a busy host, another node may have become the leader in the meantime.
  const leader = await until('a leader', async () => {
    const { leader: name } = await contact.get<StatusJson>('/api/v1/status');
    return nodes.find((node) => node.name === name);
  });
  const others = nodes.filter((node) => node !== leader);
  if (contact === leader) contact = others[0]!;
  const killedAt = Date.now();
  leader.kill('SIGKILL');
  say(
    `${colour('red', `kill -9 ${leader.pid}`)}: killed the leader, ${colour('cyan', leader.name)}`,
  );
  const took = await takeover(others, killedAt, contact, runId);
  const final = await follow(contact, runId, (view) => view.finishedAt !== null);
  await settle(others);
  for (const node of others) node.kill('SIGTERM');
  await Promise.all(others.map((node) => node.exited));
  const evidence = gatherEvidence(
    runId,
    spec.modules.map((module) => module.name),
    ledger,
    others.map((node) => node.dataDir),
    leader.dataDir,
  );
  return summarise(final, took, evidence, leader, report);
}

/** Waits until both survivors have applied the same entries, so that their logs can be compared. */
async function settle(nodes: readonly NodeProcess[]): Promise<void> {
  await until('the logs to be equal', async () => {
    const statuses = await Promise.all(nodes.map((node) => node.get<StatusJson>('/api/v1/status')));
    const first = statuses[0]!;
    return statuses.every(
      (status) =>
        status.appliedIndex === first.commitIndex && status.commitIndex === first.commitIndex,
    )
      ? true
      : undefined;
  });
}

function summarise(
  final: RunJson,
  took: Takeover,
  evidence: Evidence,
  killed: NodeProcess,
  report: string,
): boolean {
  const again = final.moduleList.filter((module) => module.losses > 0).length;
  const clean =
    evidence.recordedTwice.length === 0 &&
    evidence.missing.length === 0 &&
    evidence.unexplained.length === 0 &&
    !evidence.logsDiffer &&
    final.phase === 'succeeded';
  const row = (name: string, text: string): void =>
    void process.stdout.write(`   ${name.padEnd(22)}${text}\n`);
  process.stdout.write(`\n${colour('bold', 'Pipeline Summary')}\n`);
  row('Status', final.phase === 'succeeded' ? 'Succeeded' : final.phase);
  row('Modules', `${final.modules.succeeded} of ${final.modules.total} succeeded`);
  row('Leader killed', `${killed.name} (SIGKILL)`);
  row(
    'New leader',
    `${took.leader}: elected after ${took.electedMs} ms, next claim after ${took.claimedMs} ms`,
  );
  row('Requeued', `${again} modules from the killed node`);
  row(
    'Executions',
    `${evidence.executions} in the ledger (${evidence.executedAgain} modules started twice)`,
  );
  row('Recorded results', `${evidence.recorded} in the logs on disk`);
  row('Recorded twice', String(evidence.recordedTwice.length));
  row('Missing', String(evidence.missing.length));
  row(
    'Logs compared',
    `${evidence.agreedUpTo} identical entries on both survivors; ${evidence.killedAgrees} of them on the killed node`,
  );
  row('Report', report);
  process.stdout.write(
    `\n${clean ? colour('green', 'No result was lost or recorded twice.') : colour('red', 'FAILED: the run or one of the checks did not succeed.')}\n`,
  );
  return clean;
}

const root = mkdtempSync(path.join(tmpdir(), 'skein-demo-'));
mkdirSync(path.join(root, 'config'));
let nodes: NodeProcess[] = [];
try {
  nodes = await startNodes(root);
  process.exitCode = (await run(root, nodes)) ? 0 : 1;
} catch (error) {
  process.stderr.write(
    `demo: ${error instanceof Error ? error.message : String(error)}\nThe nodes' data is in ${root}\n`,
  );
  process.exitCode = 1;
} finally {
  for (const node of nodes) node.kill('SIGKILL');
}
