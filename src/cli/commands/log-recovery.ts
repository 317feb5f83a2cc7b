/** The implementation of `skein log check` and `skein log recover`. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isRunFinal } from '../../core/cell/state/state.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { shortSize } from '../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { acquireDataDir } from '../../io/data-dir/data-dir.ts';
import { knownDataDirs } from '../../io/data-dir/known-dirs.ts';
import { loadNodeKey, NODE_KEY_FILE } from '../../io/key/node-key.ts';
import { checkLog, hasLog, type CheckedLog } from '../../io/log-directory/check-log.ts';
import { setAsideLogs, isAside, logDirectory, useLog } from '../../io/log-directory/directories.ts';
import { rebuildLog, renewIdentity } from '../../io/log-directory/recover-log.ts';
import { dataRoot } from '../../io/paths.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { oneLine } from '../output/format.ts';
import { line, type CliIo } from '../io.ts';
import { printData } from '../output/output.ts';
import type { FlagsOf } from '../flags.ts';
import type { outputOption } from '../options.ts';
import type { RecoverFlags } from './log-flags.ts';

/** A node's data directory, and the log directory in it that the command operates on. */
interface Place {
  readonly dataDir: string;
  readonly folder: string;
}

export async function check(
  io: CliIo,
  dir: string | undefined,
  { output }: FlagsOf<typeof outputOption>,
): Promise<ExitCode> {
  const place = placeOf(io, dir);
  const node = await nodeOf(place.dataDir);
  const aside = isAside(place.folder) ? [] : setAsideLogs(place.dataDir);
  const logs = [place.folder, ...aside].map((folder) => checkLog(folder, node));
  if (output === 'table' || output === 'wide') line(io.stdout, logs.map(describe).join('\n\n'));
  else if (output === 'name') for (const { folder } of logs) io.stdout.writeData(`${folder}\n`);
  else printData(io, output, { ...dataOf(logs[0]!), setAside: logs.slice(1).map(dataOf) });
  return logs[0]!.inspected.type === 'damaged' ? exitCodes.runFailed : exitCodes.ok;
}

export async function recover(
  io: CliIo,
  dir: string | undefined,
  flags: RecoverFlags,
): Promise<ExitCode> {
  const place = placeOf(io, dir);
  const lock = await lockOf(place.dataDir, io);
  try {
    const { nodeId } = await loadNodeKey(place.dataDir);
    const checked = checkLog(place.folder, nodeId);
    line(io.stdout, describe(checked));
    const plan = planFor(checked, flags.force === true);
    line(io.stdout, `\n${plan.text}`);
    const present = logDirectory(place.dataDir);
    if (plan.step !== 'none' && place.folder !== present && existsSync(present)) {
      const { runs } = dataOf(checkLog(present, nodeId));
      line(io.stdout, `The current log, with ${runs} runs, will be set aside.`);
    }
    if (plan.step === 'none') return exitCodes.ok;
    if (flags.yes !== true && !(await confirmed(io))) {
      line(io.stdout, 'Nothing was changed.');
      return exitCodes.ok;
    }
    line(io.stdout, await perform(plan.step, checked, place, nodeId, io.now()));
    line(
      io.stderr,
      'If entries were lost, revoked tokens and removed secrets may return. Check `skein token list` and `skein secret list`.',
    );
    return exitCodes.ok;
  } finally {
    lock.release();
  }
}

type Step = 'none' | 'identity' | 'use' | 'rebuild';

/**
 * Chooses the recovery step for a log.
 * @throws SkeinError LOG_DAMAGED if no run is readable, or if other nodes should repair the log
 * instead
 */
function planFor(
  { inspected, salvaged, others, isAlone, folder }: CheckedLog,
  force: boolean,
): { readonly step: Step; readonly text: string } {
  const names = others.map(({ name }) => oneLine(name)).join(', ') || 'other nodes';
  if (inspected.type === 'blank' || salvaged.state.runs.size === 0)
    throw new SkeinError('LOG_DAMAGED', `The log in ${folder} contains no readable runs`, {
      hint: 'Nothing was changed. To start with an empty log, move this directory away.',
    });
  if (inspected.type === 'whole' && (isAlone || !force))
    return isAside(folder)
      ? { step: 'use', text: 'The node will start with this log.' }
      : { step: 'none', text: 'The log is intact. You can start the node.' };
  const isWhole = salvaged.losses.length + salvaged.missing === 0;
  if (inspected.type === 'damaged' && inspected.damage.file === 'identity' && isWhole && !force)
    return {
      step: 'identity',
      text: `Only the file \`identity\` is lost, and it will be recreated. Do not continue if this is an old copy of the log: start ${names} instead, and this node will receive a current log.`,
    };
  if (!isAlone && !force)
    throw new SkeinError('LOG_DAMAGED', `${names} may have an intact copy of the log`, {
      hint: 'Start the other nodes first and then this node, which will receive the log from them. If they are permanently lost, use --force to create a separate cluster from the readable entries; the runs then get new IDs.',
    });
  return {
    step: 'rebuild',
    text: `The node will start with the ${salvaged.state.runs.size} readable runs${isAlone ? '' : ', as a separate cluster'}; the damaged log will be kept.`,
  };
}

async function perform(
  step: Step,
  checked: CheckedLog,
  { dataDir, folder }: Place,
  node: NodeId,
  now: number,
): Promise<string> {
  if (step === 'identity') {
    if (await renewIdentity(checked, node)) return `Done: start the node on ${dataDir}`;
    throw new SkeinError('LOG_DAMAGED', 'Cannot verify that the log belongs to this node', {
      hint: 'Use --force to create a separate cluster from it.',
    });
  }
  const rebuilt = step === 'rebuild' ? await rebuildLog(dataDir, checked, node, now) : undefined;
  const aside = useLog(dataDir, rebuilt?.folder ?? folder, now);
  const paused = (rebuilt?.held.runs ?? []).map(
    (shortId) =>
      `Run ${shortId} was paused because its effectful modules may already have run. To continue it: skein runs resume ${shortId}`,
  );
  return [
    ...(aside === '' ? [] : [`Set aside: ${aside}`]),
    ...paused,
    ...(rebuilt?.held.tasks ?? []).map(
      (name) =>
        `Task ${name} was paused because its waiting jobs may already have run. To continue them: skein queue resume ${name}`,
    ),
    ...(rebuilt?.held.triggers ?? []).map(
      (name) =>
        `Trigger ${name} may have fired in the lost part of the log, so its effectful runs for times and files from before this recovery start paused. To list them: skein runs list --phase paused`,
    ),
    ...(rebuilt?.held.webhooks ?? []).map(
      (name) =>
        `Trigger ${name} cannot recognise webhook deliveries from the lost part of the log. Redelivering one repeats its effects, so check first whether it ran.`,
    ),
    `Done: start the node on ${dataDir}`,
  ].join('\n');
}

async function confirmed(io: CliIo): Promise<boolean> {
  if (!io.stdout.isTTY)
    throw new SkeinError(
      'OPTION_INVALID',
      'Nothing was changed: --yes is required without a terminal',
    );
  io.stdout.write('Continue? [y/N] ');
  for await (const chunk of io.stdin) return /^y(?:es)?$/i.test(String(chunk).trim());
  return false;
}

// ── Describing a log ──

function dataOf({ folder, inspected, salvaged, others, cellId }: CheckedLog) {
  const { state, losses, missing } = salvaged;
  const runs = [...state.runs.values()];
  const results = runs.flatMap(({ modules }) => modules.filter(({ outcome }) => outcome !== null));
  return {
    folder,
    state: inspected.type === 'blank' ? ('empty' as const) : inspected.type,
    damage:
      inspected.type === 'damaged'
        ? `${inspected.damage.file}, byte ${inspected.damage.offset}: ${inspected.damage.reason}`
        : '',
    cellId,
    runs: runs.length,
    live: runs.filter(({ phase }) => !isRunFinal(phase)).length,
    results: results.length,
    lastEntry: state.appliedIndex,
    lastAt: state.now === 0 ? null : new Date(state.now).toISOString(),
    lost: {
      entries: missing,
      bytes: losses.reduce((sum, { bytes }) => sum + bytes, 0),
      places: losses,
    },
    others: others.map(({ name }) => name),
  };
}

function describe(log: CheckedLog): string {
  const data = dataOf(log);
  const { lost } = data;
  const rows: [string, string][] = [
    [
      'State',
      data.state === 'whole'
        ? 'intact'
        : data.damage === ''
          ? data.state
          : `damaged (${data.damage})`,
    ],
    ['Runs', `${data.runs} readable, ${data.live} of them active; ${data.results} results`],
    ['Up to', `entry ${data.lastEntry}${data.lastAt === null ? '' : ` at ${data.lastAt}`}`],
  ];
  if (lost.places.length > 0 || lost.entries > 0)
    rows.push(['Lost', `${shortSize(lost.bytes)} unreadable, at least ${lost.entries} entries`]);
  const copies = data.others.map(oneLine).join(', ');
  rows.push(['Copies', copies || (log.isAlone ? 'none' : 'unknown')]);
  return [data.folder, ...rows.map(([head, text]) => `  ${`${head}:`.padEnd(8)}${text}`)].join(
    '\n',
  );
}

// ── Locating a log ──

/**
 * Finds the log to operate on.
 * @param dir A data directory, or a log directory inside one.
 * @throws SkeinError OPTION_INVALID
 */
export function placeOf(io: CliIo, dir: string | undefined): Place {
  const named = dir ?? io.env['SKEIN_DATA_DIR'];
  if (named !== undefined && named !== '') {
    const path = resolve(io.cwd, named);
    if (existsSync(logDirectory(path))) return { dataDir: path, folder: logDirectory(path) };
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true && hasLog(path))
      return { dataDir: dirname(path), folder: path };
    throw new SkeinError(
      'OPTION_INVALID',
      `There is no log in ${path}; name a node's data directory, which contains the directory "log"`,
    );
  }
  const found = knownDataDirs(io.env).filter((dataDir) => existsSync(logDirectory(dataDir)));
  const [only] = found;
  if (only !== undefined && found.length === 1)
    return { dataDir: only, folder: logDirectory(only) };
  throw new SkeinError(
    'OPTION_INVALID',
    only === undefined
      ? `There is no data directory in ${dataRoot(io.env)}; pass one as an argument`
      : `There are several data directories; pass one as an argument: ${found.join(' ')}`,
  );
}

/**
 * Returns the node ID of a data directory, or '' if it has no node key. It never generates a key.
 */
async function nodeOf(dataDir: string): Promise<NodeId> {
  return existsSync(join(dataDir, NODE_KEY_FILE))
    ? (await loadNodeKey(dataDir)).nodeId
    : ('' as NodeId);
}

export async function lockOf(dataDir: string, io: CliIo): ReturnType<typeof acquireDataDir> {
  try {
    return await acquireDataDir({ dataDir, env: io.env });
  } catch (error) {
    if (!isSkeinError(error, 'DATA_DIR_LOCKED')) throw error;
    throw new SkeinError('DATA_DIR_LOCKED', `A node is running in ${dataDir}`, {
      hint: 'Stop the node, then run this command again.',
    });
  }
}
