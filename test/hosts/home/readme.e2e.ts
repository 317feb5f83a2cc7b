/** Types the README's commands for a second machine on the home cluster. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { homeTest } from '../support/home-cluster.ts';
import type { HomeHost } from '../support/home-host.ts';

const COUNT_FRAMES =
  'ffprobe -v error -count_frames -show_entries stream=nb_read_frames -of csv=p=0';

/** Returns the lines whose prompt names a host, and then the README's first command, on `desk`. */
function commandsOfHosts(): { readonly hostName: string; readonly command: string }[] {
  const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
  const lines = readme.matchAll(/^([a-z]+)\$ +(.*?)(?: +#.*)?$/gm);
  const [, firstCommand = ''] = /^```text\n(.*)$/m.exec(readme)!;
  return [
    ...Array.from(lines, ([, hostName = '', command = '']) => ({ hostName, command })),
    { hostName: 'desk', command: firstCommand },
  ];
}

async function record(host: HomeHost, name: string, frames: number): Promise<void> {
  await host.run(`ffmpeg -v error -f lavfi -i testsrc -frames:v ${frames} '${name}.mov'`);
}

async function verify(host: HomeHost, name: string, frames: number): Promise<void> {
  assert.equal(await host.run(`${COUNT_FRAMES} '${name}.mp4'`), String(frames));
}

homeTest(
  "the README's commands join a machine, encode videos and bring the results back",
  async (home) => {
    const { desk, tower } = home;
    // The clips differ in length, so that a result under the wrong name is noticed.
    const lengths = [10, 11, 12, 13];
    for (const frames of lengths) await record(desk, `clip ${frames}`, frames);
    home.lan.setSpeed(tower.link, 100);

    await desk.start();
    await home.ready([desk]);
    let printed = '';
    for (const { hostName, command } of commandsOfHosts()) {
      const host = home.hosts.find(({ name }) => name === hostName)!;
      if (command === 'skein') {
        await host.start();
        await home.ready(home.hosts.filter(({ isRunning }) => isRunning));
      } else printed = await host.run(command === 'skein join skein1_…' ? printed : command);
    }

    for (const frames of lengths) await verify(desk, `clip ${frames}`, frames);

    // With enough cores, desk may have done all the work itself.
    const { node } = await tower.api.call('GET /api/v1/status');
    await record(desk, 'encore', 14);
    await desk.run(`ls encore.mov | skein exec --node ${node.name} -- ffmpeg -i {} {.}.mp4`);
    await verify(desk, 'encore', 14);
    assert.equal(await tower.run('echo "$(id -un)@$(uname -n)" /home/*'), 'ben@tower /home/ben');
  },
  { skip: !existsSync('/usr/bin/ffmpeg') && 'ffmpeg is not installed' },
);
