/** The power source, the Wake-on-LAN address and the scaling commands on a real host. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, type NetworkInterfaceInfo } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { hookCommand } from '../../../../src/features/elastic/io/hook-command.ts';
import {
  hasBattery,
  linuxPowerSource,
  parsePmset,
  parsePowerLine,
  pmsetHasBattery,
} from '../../../../src/features/elastic/io/power-source.ts';
import { wakeAddressOf } from '../../../../src/features/elastic/io/wake-on-lan.ts';

test('the power source is detected on Linux, macOS and Windows, and is never guessed', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'skein-power-'));
  t.after(() => rmSync(root, { recursive: true }));
  const battery = (status: string): object => ({ type: 'Battery', status });
  const adapter = (online: number, type = 'Mains'): object => ({ type, online });
  const mouse = { ...battery('Discharging'), scope: 'Device' };
  const cases = [
    ['mains', adapter(1), battery('Not charging'), mouse],
    ['mains', adapter(0), adapter(1, 'USB'), battery('Discharging')],
    ['mains', battery('Charging')],
    ['battery', adapter(0), battery('Discharging'), battery('Unknown')],
    ['battery', adapter(0), battery('Full')],
    ['unknown', battery('Unknown')],
    ['unknown', mouse],
    ['unknown'],
  ] as const;
  for (const [expected, ...supplies] of cases) {
    const directory = mkdtempSync(join(root, 'case'));
    for (const [at, supply] of supplies.entries()) {
      mkdirSync(join(directory, `s${at}`));
      for (const [key, value] of Object.entries(supply))
        writeFileSync(join(directory, `s${at}`, key), `${value}\n`);
    }
    const found = await linuxPowerSource(directory);
    assert.equal(typeof found === 'string' ? found : 'unknown', expected, JSON.stringify(supplies));
    assert.equal(
      await hasBattery('linux', directory),
      supplies.some((one) => one !== mouse),
    );
  }
  assert.equal(await hasBattery('linux', join(root, 'missing')), false);
  assert.ok(pmsetHasBattery("Now drawing from 'AC Power'\n -InternalBattery-0 (id=1)\t100%"));
  assert.ok(!pmsetHasBattery("Now drawing from 'AC Power'\n -Back-UPS ES 700 (id=1)\t100%"));
  assert.equal(parsePmset("Now drawing from 'AC Power'\n -InternalBattery-0\t100%"), 'mains');
  assert.equal(parsePmset("Now drawing from 'Battery Power'\n"), 'battery');
  assert.deepEqual(['Online\r\n', 'Offline\r\n'].map(parsePowerLine), ['mains', 'battery']);
  for (const found of [parsePmset(''), parsePowerLine('Unknown')])
    assert.equal(typeof found, 'object');
});

test('--wake-on-lan auto fails if the choice of network interface is ambiguous', () => {
  const link = (mac: string): NetworkInterfaceInfo[] => {
    const ip = { address: '192.168.5.7', netmask: '255.255.252.0', cidr: '192.168.5.7/22' };
    return [{ ...ip, mac, family: 'IPv4', internal: false }];
  };
  const mac = '02:00:00:00:00:01';
  const one = { eth0: link(mac), tun0: link('00:00:00:00:00:00') };
  assert.deepEqual(wakeAddressOf('auto', one), { mac, network: '192.168.4.0/22' });
  assert.throws(() => wakeAddressOf('auto', { ...one, wlan0: link(mac) }), /one of eth0, wlan0/);
  assert.throws(() => wakeAddressOf('tun0', one), /choose one of eth0$/);
});

const skip = process.platform === 'win32' && 'the commands are for a POSIX shell';

test(
  'a hook command receives its context, and its failures and timeouts are reported',
  { skip },
  async (t) => {
    const alive = setInterval(() => undefined, 1000);
    t.after(() => clearInterval(alive));
    const run = (command: string, timeoutMs = 60_000): Promise<string> =>
      new Promise((done) => hookCommand(command, timeoutMs, () => ({ FACT: 'x' }))({ n: 1 }, done));
    assert.equal(await run('test "$FACT $(cat)" = \'x {"n":1}\''), '');
    assert.match(
      await run('echo quota exceeded >&2; sleep 0.1; exit 3'),
      /code 3: quota exceeded$/,
    );
    assert.match(await run('sleep 100', 50), /^timed out/);
  },
);
