/** Types the commands of the README's first screen on the home cluster. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { homeTest } from '../support/home-cluster.ts';
import type { HomeHost } from '../support/home-host.ts';

const RAW_AUDIO = '--force-raw-format --endian=little --sign=signed';

function firstScreen(): { readonly hostName: string; readonly command: string }[] {
  const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
  const lines = readme.slice(0, readme.indexOf('\n## ')).matchAll(/^(\w+)\$ +(.*?)(?: +#.*)?$/gm);
  return Array.from(lines, ([, hostName = '', command = '']) => ({ hostName, command }));
}

/** Writes `NAME.wav` with noise, and its samples as `NAME.raw`. */
async function record(host: HomeHost, name: string): Promise<void> {
  host.write(`${name}.raw`, randomBytes(200_000));
  const encode = `flac -sc ${RAW_AUDIO} --channels=2 --bps=16 --sample-rate=44100 '${name}.raw'`;
  await host.run(`${encode} | flac -sd -o '${name}.wav' -`);
}

async function verify(host: HomeHost, name: string): Promise<void> {
  await host.run(`flac -sdc ${RAW_AUDIO} '${name}.flac' | cmp - '${name}.raw'`);
}

homeTest(
  "the README's first screen compresses files and brings the results back",
  async (home) => {
    const { desk, tower } = home;
    const tracks = Array.from({ length: 4 }, (_, index) => `track ${index}`);
    for (const track of tracks) await record(desk, track);
    home.lan.setSpeed(tower.link, 100);

    let printed = '';
    for (const { hostName, command } of firstScreen()) {
      const host = home.hosts.find(({ name }) => name === hostName)!;
      if (command === 'skein') {
        await host.start();
        await home.ready(home.hosts.filter(({ isRunning }) => isRunning));
      } else printed = await host.run(command === 'skein join skein1_…' ? printed : command);
    }

    for (const track of tracks) await verify(desk, track);

    // With enough cores, desk may have done all the work itself.
    const { node } = await tower.api.call('GET /api/v1/status');
    await record(desk, 'encore');
    await desk.run(`ls encore.wav | skein exec --node ${node.name} -- flac -8 {}`);
    await verify(desk, 'encore');
    assert.equal(await tower.run('echo "$(id -un)@$(uname -n)" /home/*'), 'ben@tower /home/ben');
  },
  { skip: !existsSync('/usr/bin/flac') && 'flac is not installed' },
);
