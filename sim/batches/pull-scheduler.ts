/**
 * A plain pull scheduler on the simulator's links, without any overhead. Each free slot takes the
 * next item, fetches its file and runs it. The result then goes to the user's host, or from there to
 * the host with the best downlink, while the slot continues.
 */
import { Kernel } from '../kernel/kernel.ts';
import { HostLinks, MBIT } from '../ports/host-links.ts';
import type { BatchCase } from './cases.ts';

const DAY_MS = 86_400_000;

/** Returns the time until every result has two copies, one of them on the user's host. */
export function pullSchedulerMs({ hosts: given, items }: BatchCase): number {
  const kernel = new Kernel();
  const links = new HostLinks(kernel);
  const hosts = given.map((host) => ({
    ...host,
    up: { bytesPerMs: host.upMbit * MBIT },
    down: { bytesPerMs: host.downMbit * MBIT },
  }));
  const origin = hosts[0]!;
  const keeper = hosts.slice(1).reduce((a, b) => (b.downMbit > a.downMbit ? b : a));
  const waiting = [...items];
  let endMs = 0;
  const pull = (host: typeof origin): void => {
    const item = waiting.shift();
    if (item === undefined) return;
    const finish = (): void => {
      const route = [host.up, (host === origin ? keeper : origin).down];
      links.send(host.up, route, item.resultBytes, () => void (endMs = kernel.now));
      pull(host);
    };
    const work = (): void => void kernel.after(item.workMs * host.slowness, undefined, finish);
    if (host === origin) work();
    else links.send(host.down, [origin.up, host.down], item.bytes, work);
  };
  for (const host of hosts) for (let slot = 0; slot < host.slots; slot++) pull(host);
  kernel.run(DAY_MS);
  return endMs;
}
