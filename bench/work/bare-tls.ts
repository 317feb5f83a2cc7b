/**
 * Copies a file over TLS with AES-GCM, one hash and a synced write, and prints the CPU milliseconds
 * that this took. Usage: `node bare-tls.ts SOURCE COPY`.
 *
 * It is a separate program because its buffers cause garbage collections, whose cost grows with
 * everything else that the process has loaded.
 */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, fdatasyncSync, openSync, writeSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';

const READ_BYTES = 256 * 1024;

const [source, copy] = process.argv.slice(2) as [string, string];
const [psk, ciphers, host] = [randomBytes(32), 'TLS_AES_128_GCM_SHA256', '127.0.0.1'];
const server = createServer({ ciphers, pskCallback: () => psk }).listen(0, host);
await once(server, 'listening');
const sending = connect({
  host,
  port: (server.address() as AddressInfo).port,
  ciphers,
  pskCallback: () => ({ psk, identity: 'bench' }),
  checkServerIdentity: () => undefined,
});
const [receiving] = (await once(server, 'secureConnection')) as [TLSSocket];

const before = process.cpuUsage();
createReadStream(source, { highWaterMark: READ_BYTES }).pipe(sending);
const hash = createHash('sha256');
const descriptor = openSync(copy, 'w');
receiving.on('data', (chunk: Buffer) => {
  hash.update(chunk);
  writeSync(descriptor, chunk);
});
await once(receiving, 'end');
fdatasyncSync(descriptor);
const { user, system } = process.cpuUsage(before);

process.stdout.write(`${(user + system) / 1000}\n`);
receiving.destroy();
sending.destroy();
server.close();
