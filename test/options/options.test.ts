/** Tests node options: precedence, validation of values and combinations, and timing profiles. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { checkLibraryOptions } from '../../src/options/library-options.ts';
import * as fc from 'fast-check';
import { isSkeinError } from '../../src/errors.ts';
import {
  defaultOptions,
  resolveOptions,
  suspectVariables,
  type FlagValues,
} from '../../src/options.ts';
import { checkTiming, timingProfiles } from '../../src/options/timing.ts';
import { parseAddress, parseTimeout } from '../../src/options/values.ts';

test('uses the defaults when no options are given', () => {
  assert.deepEqual(resolveOptions({}, {}), defaultOptions());
  assert.deepEqual(resolveOptions({}, { SKEIN_SLOTS: '', SKEIN_BOOTSTRAP: '' }), defaultOptions());
});

test('a flag overrides the environment, which overrides the default', () => {
  const env = {
    SKEIN_NAME: 'env',
    SKEIN_SLOTS: '3',
    SKEIN_NO_MDNS: 'true',
    SKEIN_NO_VOTE: '0',
    SKEIN_BOOTSTRAP: 'a:1, b:2',
    SKEIN_LABEL: 'gpu,disk=ssd',
    SKEIN_GPU: 'A100:memory=80GB,A100',
  };
  const { name, slots, mdns, vote, bootstrap, labels, gpus } = resolveOptions(
    { name: 'flag', bootstrap: ['c:3'] },
    env,
  );
  assert.deepEqual(
    { name, slots, mdns, vote, bootstrap, labels, gpus },
    {
      name: 'flag',
      slots: 3,
      mdns: false,
      vote: true,
      bootstrap: ['/dns/c/tcp/3'],
      labels: { gpu: '', disk: 'ssd' },
      gpus: ['A100:memory=80GB', 'A100'],
    },
  );
  assert.deepEqual(resolveOptions({}, env).bootstrap, ['/dns/a/tcp/1', '/dns/b/tcp/2']);
});

test('a node may fall back from a default port, but not from an explicitly set port', () => {
  const { p2pPort, httpPort } = resolveOptions({ 'p2p-port': '9000' }, { SKEIN_HTTP_PORT: '0' });
  assert.deepEqual(
    [p2pPort, httpPort],
    [
      { port: 9000, fixed: true },
      { port: 0, fixed: true },
    ],
  );
  assert.deepEqual(defaultOptions().p2pPort, { port: 9000, fixed: false });
});

test('parses the options for file retention, storage quota and upload rate', () => {
  const { blobRetentionMs, blobQuota, blobBytesPerSecond } = resolveOptions(
    { 'blob-retention': '30d', 'blob-quota': '12.5 %' },
    { SKEIN_BLOB_BANDWIDTH: '10MB', SKEIN_BLOB_QUOTA: '1GiB' },
  );
  assert.deepEqual(
    [blobRetentionMs, blobQuota, blobBytesPerSecond],
    [30 * 86_400_000, { share: 0.125 }, 10_000_000],
  );
  assert.deepEqual(
    resolveOptions(
      { 'blob-quota': '200GiB', 'blob-retention': '0s', 'cache-quota': '1GiB' },
      { SKEIN_BLOB_BANDWIDTH: '0B' },
    ),
    {
      ...defaultOptions(),
      blobQuota: { bytes: 200 * 1024 ** 3 },
      blobRetentionMs: 0,
      cacheQuotaBytes: 1024 ** 3,
    },
  );
});

test('reads the cluster key and the HTTP token from environment variables', () => {
  const { key, httpToken } = resolveOptions(
    {},
    { SKEIN_KEY: ' abc\n', SKEIN_HTTP_TOKEN: '0123456789abcdef' },
  );
  assert.deepEqual([key, httpToken], ['abc', '0123456789abcdef']);
});

test('validates SKEIN_HEARTBEAT_URL without printing its value', () => {
  const of = (url: string) => resolveOptions({}, { SKEIN_HEARTBEAT_URL: url }).heartbeatUrl;
  assert.equal(of('https://example.com/push/a?status=up'), 'https://example.com/push/a?status=up');
  for (const url of ['example.com/hunter2', 'smtp://example.com', 'https://[hunter2'])
    assert.throws(() => of(url), {
      message: 'SKEIN_HEARTBEAT_URL: the value is not an HTTP or HTTPS URL',
    });
});

test('validates SKEIN_NOTIFY_STALLED without printing its value', () => {
  const of = (url: string) => resolveOptions({}, { SKEIN_NOTIFY_STALLED: url }).notifyStalled;
  assert.equal(of('ntfy+https://example.com/ops'), 'ntfy+https://example.com/ops');
  assert.throws(() => of('ftp://me:hunter2@example.com'), {
    message: 'SKEIN_NOTIFY_STALLED: the address does not start with a known scheme and a host',
  });
});

test('the error for an invalid option shows where it was set and which values are allowed', () => {
  const cases: [FlagValues, Record<string, string>, RegExp][] = [
    [{ slots: '-1' }, {}, /^--slots is "-1", but must be a whole number from 0 to 65536$/],
    [{ slots: '1e3' }, {}, /--slots is "1e3"/],
    [{}, { SKEIN_SLOTS: 'many' }, /^SKEIN_SLOTS is "many"/],
    [
      { 'p2p-port': '70000' },
      {},
      /--p2p-port is "70000", but must be a whole number from 0 to 65535/,
    ],
    [{ 'http-port': '80 80' }, {}, /--http-port is "80 80"/],
    [
      { 'p2p-host': ['::1', 'box.lan'] },
      {},
      /--p2p-host is "box.lan", but must be an IP address of/,
    ],
    [
      { 'p2p-host': ['FE80::1'] },
      {},
      /--p2p-host is "FE80::1", but must be followed by its network interface, such as FE80::1%eth0/,
    ],
    [{}, { SKEIN_P2P_HOST: '10.0.0.1,10.0.0' }, /SKEIN_P2P_HOST is "10.0.0"/],
    [{ 'http-host': 'a b' }, {}, /--http-host is "a b"/],
    [
      { 'http-allow-host': ['https://skein.example.org'] },
      {},
      /--http-allow-host is "https:.*", but must be a host name without a port/,
    ],
    [{}, { SKEIN_HTTP_ALLOW_HOST: 'a.example,b.example:80' }, /HOST is "b.example:80"/],
    [{ name: 'a b' }, {}, /--name is "a b", but must be 1 to 63 letters/],
    [{ name: '' }, {}, /--name is ""/],
    [{ 'cluster-name': '../x' }, {}, /--cluster-name is "\.\.\/x"/],
    [{ label: ['=x'] }, {}, /--label is "=x", but must be a label such as gpu or disk=ssd/],
    [{ label: ['ok', 'a=b c'] }, {}, /--label is "a=b c"/],
    [{ share: ['/mnt/nas'] }, {}, /must be NAME=PATH/],
    [{}, { SKEIN_SHARE: 'a=/a,b=nas' }, /"b=nas", but must be b=PATH with an absolute path/],
    [{ share: ['a=/a', 'a=/b'] }, {}, /the share a is both/],
    [{ tool: ['/bin/sh'] }, {}, /--tool is "\/bin\/sh", but must be the name of a program/],
    [
      { bootstrap: ['http://x:8080'] },
      {},
      /--bootstrap is "http:\/\/x:8080".*a URL must begin with wss/,
    ],
    [{ bootstrap: ['a:b:c'] }, {}, /--bootstrap is "a:b:c", but must be a multiaddr/],
    [{ bootstrap: ['/ip4/1.2.3.4'] }, {}, /no tcp port/],
    [{ bootstrap: ['/ip4/999.2.3.4/tcp/1'] }, {}, /--bootstrap is/],
    [
      {},
      { SKEIN_ANNOUNCE: 'x:0' },
      /SKEIN_ANNOUNCE port is "0", but must be a whole number from 1 to 65535/,
    ],
    [
      { 'blob-retention': '7' },
      {},
      /--blob-retention is "7", but must be a number with ms, s, m, h or d/,
    ],
    [{ 'blob-retention': '4000d' }, {}, /10 years at most/],
    [
      { 'blob-quota': '0%' },
      {},
      /--blob-quota is "0%", but must be a share of the disk from 0.001% to 100%, or a number with B, KiB/,
    ],
    [{ 'blob-quota': '101%' }, {}, /--blob-quota is "101%"/],
    [{ 'cache-quota': '10%' }, {}, /--cache-quota is "10%", but must be a number with B, KiB/],
    [{ 'blob-quota': '50' }, {}, /--blob-quota is "50"/],
    [
      {},
      { SKEIN_BLOB_BANDWIDTH: '1KiB' },
      /SKEIN_BLOB_BANDWIDTH is "1KiB", but must be .*\(per second; at least 64 KiB, or 0B for no limit\)/,
    ],
    [
      { profile: 'wierd' },
      {},
      /--profile is "wierd", but must be one of default, wired, wifi, test \(did you mean wired\?\)/,
    ],
    [{ 'log-level': 'verbose' }, {}, /one of debug, info, warn, error/],
    [{ 'log-format': 'jsn' }, {}, /did you mean json\?/],
    [{}, { SKEIN_NO_MDNS: 'maybe' }, /SKEIN_NO_MDNS is "maybe", but must be 1, true/],
    [{ 'data-dir': 'a\0b' }, {}, /--data-dir is .*must be a path/],
    [{ slots: 'x'.repeat(500) }, {}, /x…" *, but/],
  ];
  for (const [flags, env, message] of cases) {
    assert.throws(
      () => resolveOptions(flags, env),
      (error) => {
        assert.ok(isSkeinError(error, 'OPTION_INVALID'));
        assert.match(error.message, message);
        return true;
      },
    );
  }
});

test('rejects a short token without printing it', () => {
  assert.throws(
    () => resolveOptions({}, { SKEIN_HTTP_TOKEN: 'tiny-secret' }),
    (error) => isSkeinError(error, 'OPTION_INVALID') && !error.message.includes('tiny-secret'),
  );
});

test('rejects contradictory options', () => {
  const cases: [FlagValues, Record<string, string>, RegExp][] = [
    [{ 'key-file': 'k' }, { SKEIN_KEY: 'abc' }, /--key-file and SKEIN_KEY/],
    [{ 'hook-host': '::' }, {}, /--hook-host needs --hook-port/],
    [{ 'p2p-port': '9000', 'http-port': '9000' }, {}, /both 9000/],
    [{ 'no-vote': true, slots: '0' }, {}, /nothing to do/],
    [
      { 'http-token-file': 'f' },
      { SKEIN_HTTP_TOKEN: 'x'.repeat(16) },
      /--http-token-file and SKEIN_HTTP/,
    ],
    [{ 'p2p-host': ['0.0.0.0', '::1', '10.0.0.1'] }, {}, /0\.0\.0\.0 already includes 10\.0\.0\.1/],
    [
      { label: Array.from({ length: 300 }, (_, i) => `l${i}`) },
      {},
      /300 times, but the limit is 256/,
    ],
  ];
  for (const [flags, env, message] of cases)
    assert.throws(
      () => resolveOptions(flags, env),
      (error) => isSkeinError(error, 'OPTION_INVALID') && message.test(error.message),
    );
  assert.equal(resolveOptions({ 'p2p-port': '0', 'http-port': '0' }, {}).httpPort.port, 0);
  assert.deepEqual(resolveOptions({ 'p2p-host': ['FE80::1%Eth0'] }, {}).p2pHost, ['fe80::1%Eth0']);
  assert.deepEqual(resolveOptions({ 'p2p-host': ['0.0.0.0', '::'] }, {}).p2pHost, [
    '0.0.0.0',
    '::',
  ]);
});

test('any option value either parses or throws OPTION_INVALID [full]', () => {
  const flag = fc.constantFrom(
    'bootstrap',
    'name',
    'label',
    'slots',
    'data-dir',
    'p2p-port',
    'http-port',
    'http-host',
    'cluster-name',
    'key-file',
    'tool',
    'profile',
    'announce',
    'transport',
    'log-level',
    'log-format',
  );
  fc.assert(
    fc.property(
      flag,
      fc.oneof(
        fc.string(),
        fc.string({ unit: 'binary' }),
        fc.ipV4(),
        fc.ipV6(),
        fc.webUrl(),
        fc.domain(),
      ),
      (name, value) => {
        try {
          resolveOptions({ [name]: [value] }, {});
        } catch (error) {
          assert.ok(isSkeinError(error, 'OPTION_INVALID'), String(error));
        }
      },
    ),
    { numRuns: 500 },
  );
});

test('parses common address formats', () => {
  const cases: [string, string][] = [
    ['192.168.1.5', '/ip4/192.168.1.5/tcp/9000'],
    ['192.168.1.5:9001', '/ip4/192.168.1.5/tcp/9001'],
    ['box', '/dns/box/tcp/9000'],
    ['box.lan:1', '/dns/box.lan/tcp/1'],
    ['node_1:9000', '/dns/node_1/tcp/9000'],
    ['::1', '/ip6/::1/tcp/9000'],
    ['[fe80::1]:9001', '/ip6/fe80::1/tcp/9001'],
    ['[fe80::1%eth0]:9001', '/ip6zone/eth0/ip6/fe80::1/tcp/9001'],
    ['fe80::1%wlp0s20f3', '/ip6zone/wlp0s20f3/ip6/fe80::1/tcp/9000'],
    ['/ip6zone/eth0/ip6/fe80::1/tcp/9001', '/ip6zone/eth0/ip6/fe80::1/tcp/9001'],
    ['/dns4/box/tcp/9000', '/dns4/box/tcp/9000'],
    ['/dnsaddr/skein.example', '/dnsaddr/skein.example'],
  ];
  for (const [typed, address] of cases) assert.equal(parseAddress(typed, '--bootstrap'), address);
});

test('parses durations', () => {
  assert.deepEqual(
    ['500ms', '10s', '1.5m', '2h', '7d'].map((text) => parseTimeout(text, 'it')),
    [500, 10_000, 90_000, 7_200_000, 604_800_000],
  );
  for (const text of ['', '5', '-1s', '1w', '99d', 's', '1 s x'])
    assert.throws(
      () => parseTimeout(text, '--timeout'),
      (error) =>
        isSkeinError(error, 'OPTION_INVALID') &&
        error.message.startsWith(`--timeout is ${JSON.stringify(text)}`),
    );
});

test('timing profiles are checked for conflicting durations, and the error shows both values', () => {
  for (const timing of Object.values(timingProfiles)) checkTiming(timing);
  const { default: timing } = timingProfiles;
  assert.throws(
    () => checkTiming({ ...timing, plannerLeaseMs: 1000 }),
    /plannerLeaseMs = 1000 must be less than electionMs = 1000/,
  );
  assert.throws(
    () => checkTiming({ ...timing, selfFenceMs: 6000 }),
    /selfFenceMs = 6000 must be less than sessionTtlMs = 5000/,
  );
  assert.throws(() => checkTiming({ ...timing, heartbeatMs: 500 }), /at most a third/);
  assert.throws(
    () => checkTiming({ ...timing, beaconMs: 0 }),
    /beaconMs = 0 must be a positive number/,
  );
  assert.throws(() => checkTiming({ ...timing, seekMs: NaN }), /seekMs = NaN/);
});

test('warns only about environment variables that look mistyped', () => {
  assert.deepEqual(
    suspectVariables({ SKEIN_BOOTSTRP: 'x', SKEIN_RUN_ID: 'x', SKEIN_SLOTS: '1', PATH: 'x' }),
    ['the environment variable SKEIN_BOOTSTRP is not known; did you mean SKEIN_BOOTSTRAP?'],
  );
  assert.deepEqual(suspectVariables({ SKEIN_ENTIRELY_OTHER_THING: 'x' }), []);
});

test('validates the names and types of options passed to the library', () => {
  const given = { ...defaultOptions(), modules: {}, observer: {}, http: true };
  assert.deepEqual(checkLibraryOptions(given), given);
  assert.deepEqual(checkLibraryOptions({ name: undefined, slots: 2 }), { slots: 2 });
  for (const [wrong, says] of [
    [{ httpPort: 'x' }, /httpPort is 'x', but must be \{ port: 0 to 65535/],
    [{ httpPort: { port: NaN, fixed: true } }, /httpPort is /],
    [{ slots: '4' }, /slots is '4', but must be a non-negative number/],
    [{ bootstrap: 'anser' }, /bootstrap is 'anser', but must be a list of strings/],
    [{ dataDri: '/x' }, /no option "dataDri" \(did you mean dataDir\?\)/],
    [{ profile: 'fast' }, /must be one of default, wired/],
    [{ key: 5_551_234 }, /^createNode: key must be a string$/],
  ] as const)
    assert.throws(() => checkLibraryOptions(wrong), { code: 'OPTION_INVALID', message: says });
});

test('the library accepts the default options and `httpAllowHost`', () => {
  const all = { ...defaultOptions(), httpAllowHost: ['skein.example.org'] };
  assert.deepEqual(checkLibraryOptions(all), all);
});

test('flags for addresses take comma-separated lists, and other flags keep their commas', () => {
  const { bootstrap, announce, shares } = resolveOptions(
    { bootstrap: ['a:1, b:2', 'c:3'], announce: ['d:4,e:5'], share: ['nas=/mnt/a,b'] },
    {},
  );
  assert.deepEqual(bootstrap, ['/dns/a/tcp/1', '/dns/b/tcp/2', '/dns/c/tcp/3']);
  assert.deepEqual(announce, ['/dns/d/tcp/4', '/dns/e/tcp/5']);
  assert.match(JSON.stringify(shares), /\/mnt\/a,b/);
  const proxied = '/dns4/h.example/tcp/443/wss/http-path/a,b';
  assert.equal(resolveOptions({ bootstrap: [proxied] }, {}).bootstrap.length, 1);
  assert.throws(() => resolveOptions({ bootstrap: [','] }, {}), { code: 'OPTION_INVALID' });
});
