/** A TCP proxy that can lose traffic. */
import { connect, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';

export interface Router {
  readonly port: number;
  /** The size of each chunk that has passed, in either direction. */
  readonly sizes: number[];
  /** Drops the router's connections. The client gets a reset and the server gets nothing. */
  forget(): void;
  /** Silently discards traffic on existing connections. New connections still work. */
  drop(): void;
}

/** Starts a proxy to port `to`. */
export async function router(t: TestContext, to: number): Promise<Router> {
  const pairs: { readonly client: Socket; readonly server: Socket }[] = [];
  const dropped = new Set<Socket>();
  const sizes: number[] = [];
  const gate = createServer((client) => {
    const server = connect(to, '127.0.0.1');
    for (const [from, into] of [
      [client, server],
      [server, client],
    ] as const) {
      from.on('error', () => undefined);
      from.on('data', (bytes) => {
        if (into.destroyed || dropped.has(client)) return;
        sizes.push(bytes.length);
        into.write(bytes);
      });
    }
    pairs.push({ client, server });
  });
  await new Promise<void>((resolve) => gate.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    gate.close();
    for (const { client, server } of pairs) for (const socket of [client, server]) socket.destroy();
  });
  const { port } = gate.address() as { readonly port: number };
  return {
    port,
    sizes,
    forget: () => pairs.forEach(({ client }) => client.resetAndDestroy()),
    drop: () => pairs.forEach(({ client }) => dropped.add(client)),
  };
}
