/**
 * Finds the user at the other end of a local TCP connection. On Linux, /proc/net/tcp lists every
 * socket of the network namespace with its owner. The client's socket is the row whose local and
 * remote addresses are the reverse of ours. Other systems are not supported.
 */
import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isIPv4, isIPv6, type Socket } from 'node:net';
import { endianness } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import { getOrCreate } from '../core/lib/collections/get-or-create.ts';
import { tryOr } from '../errors.ts';

export type SocketEnds = Pick<
  Socket,
  'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'
>;

/** The paths of the kernel's socket tables, in the order in which they are read. */
interface Tables {
  readonly tcp: string;
  readonly tcp6: string;
}

interface Question {
  readonly keys: Readonly<Record<keyof Tables, string>>;
  readonly answer: (uid: number | undefined) => void;
}

const TABLES: Tables = { tcp: '/proc/net/tcp', tcp6: '/proc/net/tcp6' };
const READ_BYTES = 64 * 1024;
/** Reading a long table yields to the event loop after this long. */
const TURN_MS = 2;
/** The prefix of an IPv4-mapped IPv6 address. */
const MAPPED_PREFIX = '::ffff:';
const LISTENING = '0A';
/**
 * The TCP states in which a connection still has a process: ESTABLISHED, FIN_WAIT1, FIN_WAIT2,
 * CLOSE_WAIT.
 */
const connectedStates: ReadonlySet<string> = new Set(['01', '04', '05', '08']);

export class PeerUsers {
  readonly #tables: Tables;
  readonly #known = new WeakMap<SocketEnds, Promise<number | undefined>>();
  #waiting: Question[] = [];
  #reading = false;

  constructor(tables: Tables = TABLES) {
    this.#tables = tables;
  }

  /**
   * Returns the uid of the process that opened the connection, cached per socket. It is undefined
   * if the process is on another host or in another container, has exited, or the system is not
   * Linux.
   */
  userOf(socket: SocketEnds): Promise<number | undefined> {
    return getOrCreate(this.#known, socket, () => this.#ask(socket));
  }

  #ask(socket: SocketEnds): Promise<number | undefined> {
    const keys = keysOf(socket);
    if (keys === undefined) return Promise.resolve(undefined);
    return new Promise((answer) => {
      this.#waiting.push({ keys, answer });
      if (!this.#reading) void this.#readAll();
    });
  }

  /**
   * Serves all pending lookups. Tables can be long, so lookups that arrive during a scan share the
   * next scan.
   */
  async #readAll(): Promise<void> {
    this.#reading = true;
    while (this.#waiting.length > 0) {
      const questions = new Set(this.#waiting);
      this.#waiting = [];
      for (const table of ['tcp', 'tcp6'] as const) {
        const wanted = new Map(
          [...questions].flatMap((question) => {
            const key = question.keys[table];
            return key === '' ? [] : [[key, question] as const];
          }),
        );
        const found = (question: Question, uid: number): void => {
          questions.delete(question);
          question.answer(uid);
        };
        // If a table is unreadable, the uid stays unknown and the client is not trusted.
        if (wanted.size > 0) await search(this.#tables[table], wanted, found).catch(() => {});
      }
      for (const { answer } of questions) answer(undefined);
    }
    this.#reading = false;
  }
}

/**
 * Scans a table until all wanted rows are found, yielding regularly. The reads are synchronous: the
 * kernel returns 4 KiB at a time without disk I/O, so this costs a fifth of using the thread pool.
 */
async function search(
  file: string,
  wanted: Map<string, Question>,
  found: (question: Question, uid: number) => void,
): Promise<void> {
  const table = openSync(file, 'r');
  try {
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    let turnEnds = performance.now() + TURN_MS;
    for (let rest = ''; wanted.size > 0;) {
      const length = readSync(table, buffer);
      if (length === 0) return;
      const lines = (rest + buffer.toString('latin1', 0, length)).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const start = line.indexOf(': ') + 2;
        const key = line.slice(start, line.indexOf(' ', line.indexOf(' ', start) + 1));
        const question = wanted.get(key);
        const uid = question === undefined ? undefined : ownerOf(line);
        if (question === undefined || uid === undefined) continue;
        wanted.delete(key);
        found(question, uid);
      }
      if (performance.now() < turnEnds) continue;
      await setImmediate();
      turnEnds = performance.now() + TURN_MS;
    }
  } finally {
    closeSync(table);
  }
}

/**
 * Returns the uid in a row of /proc/net/tcp, or undefined if no process owns the socket. The kernel
 * lists an orphaned socket with uid 0 and inode 0, which must not be mistaken for root.
 */
function ownerOf(line: string): number | undefined {
  const [, , , state = '', , , , uid, , inode = '0'] = line.trim().split(/ +/);
  return connectedStates.has(state) && inode !== '0' ? Number(uid) : undefined;
}

/**
 * Returns the uids of the processes that listen on a local TCP port. The list is empty if there are
 * none or the system is not Linux.
 */
export function listeningUsers(port: number): number[] {
  const end = `:${hex(port, 4).toUpperCase()}`;
  return Object.values(TABLES).flatMap((file) => {
    const rows = linesOf(file).map((line) => line.trim().split(/ +/));
    return rows
      .filter(([, local = '', , state]) => local.endsWith(end) && state === LISTENING)
      .map(([, , , , , , , uid]) => Number(uid));
  });
}

function linesOf(file: string): string[] {
  return tryOr(() => readFileSync(file, 'latin1').split('\n'), []);
}

/**
 * Returns the address columns that identify the client's socket in /proc/net/tcp and
 * /proc/net/tcp6. An IPv4 connection can be in either table, depending on the type of the client's
 * socket.
 */
function keysOf(socket: SocketEnds): Question['keys'] | undefined {
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  if (remoteAddress === undefined || localAddress === undefined) return undefined;
  const ends = [
    { address: bare(remoteAddress), port: remotePort ?? 0 },
    { address: bare(localAddress), port: localPort ?? 0 },
  ];
  const keyOf = (toHex: (address: string) => string): string =>
    ends
      .map(({ address, port }) => `${toHex(address)}:${hex(port, 4)}`)
      .join(' ')
      .toUpperCase();
  if (ends.every(({ address }) => isIPv4(address)))
    return { tcp: keyOf(words4), tcp6: keyOf((address) => words6(`${MAPPED_PREFIX}${address}`)) };
  if (ends.every(({ address }) => isIPv6(address))) return { tcp: '', tcp6: keyOf(words6) };
  return undefined;
}

/** Removes the zone and any IPv4-mapped prefix from an address. */
function bare(address: string): string {
  const text = address.replace(/%.*$/, '').toLowerCase();
  return text.startsWith(MAPPED_PREFIX) && isIPv4(text.slice(MAPPED_PREFIX.length))
    ? text.slice(MAPPED_PREFIX.length)
    : text;
}

function words4(address: string): string {
  return word(address.split('.').map(Number));
}

function words6(address: string): string {
  const ipv4 = /(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(address);
  const [a = 0, b = 0, c = 0, d = 0] = (ipv4 ?? []).slice(1).map(Number);
  const text =
    ipv4 === null
      ? address
      : `${address.slice(0, ipv4.index)}${hex(a * 256 + b, 1)}:${hex(c * 256 + d, 1)}`;
  const [head = '', tail] = text.split('::');
  const groups = (part: string): string[] => (part === '' ? [] : part.split(':'));
  const [first, last] = [groups(head), groups(tail ?? '')];
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => '0');
  const bytes = [...first, ...zeros, ...last].flatMap((group) => {
    const value = Number.parseInt(group, 16);
    return [value >> 8, value & 0xff];
  });
  return [0, 4, 8, 12].map((at) => word(bytes.slice(at, at + 4))).join('');
}

/** Formats four address bytes as the kernel does: as one hex number in host byte order. */
function word(bytes: readonly number[]): string {
  const ordered = endianness() === 'LE' ? bytes.toReversed() : bytes;
  return ordered.map((byte) => hex(byte, 2)).join('');
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

/**
 * Returns the uids that need no token: this process's own uid, and root. The set is empty if users
 * cannot be identified. Two uids are never trusted in a user namespace, such as a rootless
 * container. There, forwarded outside connections appear as uid 0, and all unmapped users appear as
 * the overflow uid.
 */
export async function trustedUsers(): Promise<ReadonlySet<number>> {
  if (process.platform !== 'linux' || process.geteuid === undefined) return new Set();
  const own = process.geteuid();
  try {
    const map = (await readFile('/proc/self/uid_map', 'latin1')).trim().split(/\s+/);
    if (map.join(' ') === '0 0 4294967295') return new Set([own, 0]);
    const overflow = Number(await readFile('/proc/sys/kernel/overflowuid', 'latin1'));
    return new Set([own].filter((uid) => uid !== 0 && uid !== overflow));
  } catch {
    return new Set();
  }
}
