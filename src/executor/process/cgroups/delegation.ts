/**
 * Finds out whether the node's cgroup v2 was delegated to it, and divides it:
 *
 *     skein.service/skein-node        the node, the supervisor and the launchers
 *     skein.service/skein-modules/…   one group per execution or pooled process
 *
 * Being able to write a group is not enough. Root can write all of them, and a user can write those
 * of every terminal in a desktop session.
 */
import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { posix } from 'node:path';
import { errorMessage, tryOr } from '../../../errors.ts';
import { usableMemory } from '../../../io/resources.ts';
import { MODULES_CGROUP, NODE_CGROUP, nodeGroups, textOf } from '../../../io/process-limits.ts';
import { runProgramSync } from '../../../process/run-program.ts';
import type { CgroupTree } from '../../shared/messages.ts';
import { findStarter } from '../module-spawner.ts';
import { commonProgram, systemCalls } from '../start-program.ts';
import { readControl, writeControl } from './files.ts';
import { NODE_CPU_WEIGHT, nodeMemoryOf, totalLimitsOf } from './limits.ts';

const CONTROLLERS = ['memory', 'cpu', 'pids'];
/** The node may start a helper while its processes are being moved, so the move is repeated. */
const MOVES_MAX = 5;

export interface CgroupSupport {
  /** It is set if executions get their own groups. */
  readonly tree?: CgroupTree;
  /** Why executions get no group, or ''. */
  readonly problem: string;
  /** Why limits cannot be enforced, or ''. */
  readonly limitsProblem: string;
}

export interface CgroupRequest {
  readonly enforcesLimits: boolean;
}

/** The parts of the system that tests replace. */
export interface CgroupHost {
  readonly pid: number;
  readonly uid: number;
  /** Reads a file in /proc. */
  readonly read: (file: string) => string;
  /** Returns what `systemctl` prints. */
  readonly systemctl: (...args: string[]) => string;
  readonly usableMemory: () => number;
  /** Whether this Perl can run the starter, which it cannot if it has another architecture. */
  readonly runsStarter: (perl: string) => boolean;
}

const thisHost: CgroupHost = {
  pid: process.pid,
  uid: process.geteuid?.() ?? 0,
  read: textOf,
  systemctl: (...args) => runProgramSync('systemctl', ...args).stdout,
  usableMemory,
  runsStarter: (perl) =>
    // The starter does not get the node's environment either, in which PERL5OPT may be set.
    runProgramSync('/usr/bin/env', '-i', perl, '-e', commonProgram(systemCalls()!)).ok,
};

/** Reports what `claimCgroups` would achieve, and changes nothing. */
export function probeCgroups(request: CgroupRequest, host = thisHost): CgroupSupport {
  const starter = findStarter(process.env['PATH'] ?? '');
  if (typeof starter === 'string') return unsupported(starter);
  const [own, ...above] = nodeGroups(host.read);
  if (own === undefined) return unsupported('this system does not use cgroup v2');
  const { name, directory } = own;
  if (above.length === 0 || !isDelegated(name, directory, host))
    return unsupported(`the node's cgroup ${name} is not delegated to it`);
  if (!existsSync(`${directory}/cgroup.kill`))
    return unsupported('cgroups need Linux 5.14 or later');
  const members = [directory, `${directory}/${NODE_CGROUP}`].flatMap(processesIn);
  if (!members.every((pid) => belongsToNode(pid, members, request, host)))
    return unsupported(`the node shares its cgroup ${name} with other programs`);
  if (!host.runsStarter(starter.perl))
    return unsupported(`${starter.perl} does not work on this system`);
  const offered = readControl(directory, 'cgroup.controllers').split(/\s/);
  const controllers = CONTROLLERS.filter((each) => offered.includes(each));
  const bounds = [
    ...[own, ...above].map((group) => readControl(group.directory, 'pids.max')),
    ...['pid_max', 'threads-max'].map((file) => host.read(`/proc/sys/kernel/${file}`)),
  ];
  const processes = Math.min(...bounds.map((text) => Number(text) || Infinity), 2 ** 22);
  return {
    tree: {
      directory: `${directory}/${MODULES_CGROUP}`,
      controllers,
      hasPeak: existsSync(`${directory}/memory.peak`),
      total: totalLimitsOf({ memory: host.usableMemory(), processes }),
    },
    problem: '',
    limitsProblem: limitsProblemOf(directory, controllers, host),
  };
}

/** Moves the node into a group of its own, and prepares the modules' group. It may be repeated. */
export function claimCgroups(request: CgroupRequest, host = thisHost): CgroupSupport {
  const support = probeCgroups(request, host);
  const { tree, limitsProblem } = support;
  if (tree === undefined) return support;
  try {
    divide(tree, host);
    if (request.enforcesLimits && limitsProblem === '') limitModules(tree);
    return support;
  } catch (error) {
    return unsupported(`the node's cgroup could not be set up: ${errorMessage(error)}`);
  }
}

function unsupported(problem: string): CgroupSupport {
  return { problem, limitsProblem: problem };
}

function isDelegated(name: string, directory: string, host: CgroupHost): boolean {
  const isWritable = (file: string): boolean =>
    tryOr(() => accessSync(`${directory}/${file}`, constants.W_OK) === undefined, false);
  if (!['.', 'cgroup.procs', 'cgroup.subtree_control'].every(isWritable)) return false;
  // The kernel's way to delegate is to give a user a group, but not its parent.
  const isOwn = (path: string): boolean => tryOr(() => statSync(path).uid === host.uid, false);
  if (host.uid !== 0 && isOwn(directory) && !isOwn(posix.dirname(directory))) return true;
  const unit = posix.basename(name);
  if (!/\.(?:service|scope)$/.test(unit)) return false;
  const manager = /\/user@\d+\.service\//.test(name) ? '--user' : '--system';
  const facts = host.systemctl(manager, 'show', '-p', 'Delegate,ControlGroup', '--', unit);
  return ['Delegate=yes', `ControlGroup=${name}`].every((line) => facts.split('\n').includes(line));
}

function processesIn(directory: string): number[] {
  return textOf(`${directory}/cgroup.procs`).split('\n').filter(Boolean).map(Number);
}

/**
 * Whether a process is the node or a descendant. A group that also has the node's parent was
 * probably delegated to that program, so it is taken only if the operator has asked for limits.
 */
function belongsToNode(
  pid: number,
  members: readonly number[],
  { enforcesLimits }: CgroupRequest,
  host: CgroupHost,
): boolean {
  const lineage = lineageOf(pid, host);
  const hasExited = pid > 0 && lineage.length === 0;
  if (hasExited || lineage.includes(host.pid)) return true;
  // A tool probe may have left an orphan, as podman and Go do.
  const oldest = lineage.findLast((each) => members.includes(each)) ?? pid;
  if (startTimeOf(oldest, host) > startTimeOf(host.pid, host)) return true;
  return enforcesLimits && lineageOf(host.pid, host).includes(pid);
}

/** Returns the clock tick since boot at which a process started, or NaN if it is unknown. */
function startTimeOf(pid: number, host: CgroupHost): number {
  const stat = host.read(`/proc/${pid}/stat`);
  return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]);
}

/** Returns a process and its ancestors, or nothing if it has exited. */
function lineageOf(first: number, host: CgroupHost): number[] {
  const lineage: number[] = [];
  for (let pid = first; pid > 0 && !lineage.includes(pid);) {
    const parent = /^PPid:\s*(\d+)$/m.exec(host.read(`/proc/${pid}/status`))?.[1];
    if (parent === undefined) break;
    lineage.push(pid);
    pid = Number(parent);
  }
  return lineage;
}

function limitsProblemOf(directory: string, controllers: string[], host: CgroupHost): string {
  const missing = CONTROLLERS.filter((each) => !controllers.includes(each));
  if (missing.length > 0) return `the node's cgroup lacks the controllers ${missing.join(', ')}`;
  const hasSwap = host.read('/proc/swaps').trim().includes('\n');
  return hasSwap && !existsSync(`${directory}/memory.swap.max`)
    ? 'the kernel does not account for swap, which modules could use without limit'
    : '';
}

function divide({ directory: modules, controllers }: CgroupTree, host: CgroupHost): void {
  const root = posix.dirname(modules);
  const node = `${root}/${NODE_CGROUP}`;
  for (const group of [node, modules]) mkdirSync(group, { recursive: true });
  // A group cannot pass controllers on while it has processes. One that has exited cannot be moved.
  for (let moves = 0; moves < MOVES_MAX; moves++)
    for (const pid of processesIn(root)) tryOr(() => writeControl(node, 'cgroup.procs', pid), null);
  enable(root, controllers);
  if (controllers.includes('cpu')) writeControl(node, 'cpu.weight', NODE_CPU_WEIGHT);
  if (!controllers.includes('memory')) return;
  writeControl(node, 'memory.low', nodeMemoryOf(host.usableMemory()));
  // Without limits, the other controllers stay off, so that modules share the CPU as processes do.
  enable(modules, ['memory']);
}

function limitModules({ directory, controllers, total }: CgroupTree): void {
  enable(directory, controllers);
  writeControl(directory, 'memory.max', total.memory);
  writeControl(directory, 'pids.max', total.processes);
  // This covers every group below.
  if (existsSync(`${directory}/memory.swap.max`)) writeControl(directory, 'memory.swap.max', 0);
}

function enable(group: string, controllers: readonly string[]): void {
  if (controllers.length === 0) return;
  writeControl(group, 'cgroup.subtree_control', controllers.map((each) => `+${each}`).join(' '));
}
