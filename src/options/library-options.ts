/** Validates the names and types of the options that a program passes to `createNode`. */
import { inspect } from 'node:util';
import { optionError } from '../errors.ts';
import { suggest } from '../pipeline/text/suggest.ts';
import { MODULE_NICE_MAX } from './module-nice.ts';
import { isMemorySize } from './values.ts';

type Kind = readonly [form: string, fits: (value: unknown) => boolean];

const isText = (value: unknown): boolean => typeof value === 'string';
const isAmount = (value: unknown): boolean =>
  typeof value === 'number' && Number.isFinite(value) && value >= 0;
const isFlag = (value: unknown): boolean => typeof value === 'boolean';
const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const isPort = (value: unknown): boolean =>
  isRecord(value) &&
  Number.isInteger(value['port']) &&
  isAmount(value['port']) &&
  (value['port'] as number) < 65_536 &&
  isFlag(value['fixed']);

const text: Kind = ['a string', isText];
const texts: Kind = ['a list of strings', (value) => Array.isArray(value) && value.every(isText)];
const textsByName: Kind = [
  'an object of strings',
  (value) => isRecord(value) && Object.values(value).every(isText),
];
const amount: Kind = ['a non-negative number', isAmount];
const flag: Kind = ['true or false', isFlag];
const port: Kind = ['{ port: 0 to 65535, fixed: true or false }', isPort];
const any: Kind = ['an object', (value) => typeof value === 'object' && value !== null];
const word = (...words: readonly string[]): Kind => [
  `one of ${words.join(', ')}`,
  (value) => words.includes(value as string),
];

const kinds = {
  bootstrap: texts,
  discover: [
    'a function or a shell command',
    (value) => typeof value === 'function' || isText(value),
  ],
  name: text,
  labels: textsByName,
  shares: textsByName,
  slots: amount,
  memory: [
    'a whole number of bytes, from 1 MiB to 1024 TiB',
    (value) => typeof value === 'number' && isMemorySize(value),
  ],
  reserve: [
    '{ cpu: SLOTS, memory: BYTES }',
    (value) =>
      isRecord(value) &&
      Object.entries(value).every(
        ([name, one]) => ['cpu', 'memory'].includes(name) && Number.isInteger(one) && isAmount(one),
      ),
  ],
  gpus: texts,
  dataDir: text,
  scratchDir: text,
  p2pHost: texts,
  p2pPort: port,
  httpPort: port,
  httpHost: text,
  httpAllowHost: texts,
  hookPort: ['0 to 65535', (value) => isPort({ port: value, fixed: true })],
  hookHost: text,
  httpToken: text,
  httpTokenFile: text,
  tlsCert: text,
  tlsKey: text,
  tlsSelfSigned: flag,
  mdns: flag,
  vote: flag,
  roaming: flag,
  exitWhenIdleMs: amount,
  takeover: word('two', 'always', 'never'),
  fence: text,
  notifyStalled: text,
  heartbeatUrl: text,
  enforceLimits: flag,
  moduleUser: text,
  packageOverlays: word('auto', 'always', 'never'),
  moduleNice: [
    `an integer from 0 to ${MODULE_NICE_MAX}`,
    (value) => Number.isInteger(value) && isAmount(value) && (value as number) <= MODULE_NICE_MAX,
  ],
  localTrust: flag,
  allowContainerOptions: texts,
  allowContainerVolumes: texts,
  hours: text,
  notOnBattery: flag,
  wakeOnLan: text,
  onBacklog: text,
  backlogAfterMs: amount,
  onIdle: text,
  idleAfterMs: amount,
  scaleCooldownMs: amount,
  scaleTimeoutMs: amount,
  clusterName: text,
  key: text,
  keyFile: text,
  tools: texts,
  profile: word('default', 'wired', 'wifi', 'test'),
  timing: any,
  announce: texts,
  transport: word('tcp', 'websocket'),
  blobRetentionMs: amount,
  blobQuota: [
    '{ share: 0 to 1 } or { bytes: NUMBER }',
    (value) => isRecord(value) && (isAmount(value['share']) || isAmount(value['bytes'])),
  ],
  cacheQuotaBytes: amount,
  blobBytesPerSecond: amount,
  logLevel: word('debug', 'info', 'warn', 'error'),
  logFormat: word('auto', 'pretty', 'json'),
  hideToken: flag,
  modules: any,
  observer: any,
  http: flag,
} satisfies Readonly<Record<string, Kind>>;

const secrets: ReadonlySet<string> = new Set([
  'key',
  'httpToken',
  'discover',
  'notifyStalled',
  'heartbeatUrl',
]);

/**
 * Validates the options and returns them without the undefined ones.
 * @throws SkeinError OPTION_INVALID
 */
export function checkLibraryOptions<T extends object>(options: T): T {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  for (const [name, value] of given) {
    if (!Object.hasOwn(kinds, name)) {
      const meant = suggest(name, Object.keys(kinds));
      throw optionError(
        name,
        `createNode has no option ${JSON.stringify(name)}${meant === undefined ? '' : ` (did you mean ${meant}?)`}`,
      );
    }
    const [form, fits] = kinds[name as keyof typeof kinds];
    if (fits(value)) continue;
    const found = typeof value === 'object' ? JSON.stringify(value) : inspect(value);
    const shown = secrets.has(name) ? '' : `is ${found.slice(0, 80)}, but `;
    throw optionError(name, `createNode: ${name} ${shown}must be ${form}`);
  }
  return Object.fromEntries(given) as T;
}
