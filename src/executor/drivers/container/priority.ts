/**
 * The CPU priority of a container, for the `nice` of `process/priority.ts`. A container in its own
 * CPU cgroup competes with the node by its shares, and any other by the nice values of its commands.
 * Those values also put the main program first, which has to stop the commands on time.
 */
import { optionValue } from '../../../core/lib/container-arguments.ts';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import type { Engine } from '../../capabilities/container-engine.ts';
import { DEFAULT_SHARES } from './limits.ts';

/** Linux divides a process's weight by this factor for each step of its nice value. */
const WEIGHT_RATIO = 1.25;

/** @param options The module's own options. They must come later, so that its own shares win. */
export function priorityOptions(engine: Engine, options: readonly string[], nice = 0): string[] {
  const hasCgroup =
    engine.hasCpuShares === true && optionValue(options, '--cgroups') !== 'disabled';
  if (nice === 0 || !hasCgroup) return [];
  return [`--cpu-shares=${Math.round(DEFAULT_SHARES / WEIGHT_RATIO ** nice)}`];
}

/**
 * Returns the shell code that replaces the shell with a program at the modules' priority.
 * @param program The program and its arguments, already quoted.
 * @param nicePath The path of `nice` in the image, or '' if it has none.
 */
export function execAtLowPriority(program: string, nicePath: string, nice = 0): string {
  if (nice === 0) return `exec ${program}`;
  const wrapper = nicePath === '' ? '' : `${singleQuote(nicePath)} -n ${nice} `;
  return `{ { echo ${nice} > /proc/self/autogroup; } 2> /dev/null; exec ${wrapper}${program}; }`;
}
