/** Solves the packages of a dry run on the node that was asked for it. Nothing is installed. */
import { packagePinName } from '../../core/cell/images/package-pins.ts';
import type { PackageRequest, ResolvedPackages } from '../../ports/packages.ts';
import { lockBytes } from '../../records/image-pin.ts';
import type { DryRun } from '../api/dry-run.ts';
import type { NodeContext } from '../context.ts';
import type { Solves } from './predicted-packages.ts';

/** The time for all solves of a dry run, which must answer before its client's request times out. */
const SOLVES_MS_MAX = 20_000;
/** The locks share a message with the run. Without its lock, a pin cannot name changed packages. */
const LOCKS_BYTES_MAX = 512 * 1024;
const REASON_LENGTH_MAX = 1000;

export interface OpenDryRun extends DryRun {
  /** The requests whose solutions would make the prediction more exact. */
  readonly unsolved?: readonly PackageRequest[];
}

/** Repeats a dry run while there are new solutions, because each can make more modules ready. */
export async function dryRunWithSolves(
  context: NodeContext,
  ask: (solves: Solves) => Promise<OpenDryRun>,
): Promise<DryRun> {
  const deadline = context.now() + SOLVES_MS_MAX;
  const tried = new Set<string>();
  let solves: Solves = { node: context.self, pins: [], failures: [] };
  for (;;) {
    const sent = solves;
    const { unsolved = [], ...prediction } = await ask(sent);
    for (const request of unsolved) {
      const name = packagePinName(request);
      if (tried.has(name)) continue;
      tried.add(name);
      const result = await solveUntil(context, request, deadline);
      if (result !== undefined)
        solves = withResult(solves, name, context.ports.packages!.platform, result);
    }
    if (solves === sent) return prediction;
  }
}

function solveUntil(
  context: NodeContext,
  request: PackageRequest,
  deadline: number,
): Promise<ResolvedPackages | undefined> {
  const { packages } = context.ports;
  const leftMs = deadline - context.now();
  return new Promise((resolve) => {
    if (packages === undefined || leftMs <= 0) return resolve(undefined);
    const timer = context.after(leftMs, () => resolve(undefined));
    packages.resolve(request, (result) => {
      timer.cancel();
      resolve(result);
    });
  });
}

function withResult(solves: Solves, name: string, arch: string, result: ResolvedPackages): Solves {
  if (result.type === 'resolved') {
    const pin = { name, arch, id: result.lock.id, lock: result.lock.text };
    const fits = lockBytes([...solves.pins, pin]) <= LOCKS_BYTES_MAX;
    return { ...solves, pins: [...solves.pins, fits ? pin : { ...pin, lock: '' }] };
  }
  if (result.type === 'unavailable') return solves;
  // The solver ends its sentences with a line break only.
  const text = result.reason.replaceAll(/(?<=\w)\n\s*(?=[A-Z])/g, '. ');
  const reason = text.replaceAll(/\s+/g, ' ').slice(0, REASON_LENGTH_MAX).toWellFormed();
  return { ...solves, failures: [...solves.failures, { name, reason }] };
}
