/** Invitations and clones between this version and the last release, which runs on tower. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { released } from '../../e2e/support/released.ts';
import { until } from '../../e2e/support/until.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { homeTest } from '../support/home-cluster.ts';

const { program, skip } = released(LAST_RELEASE.commit);
const options = { programs: { tower: program }, skip };

homeTest(
  "each version accepts the other's invitation",
  async (home) => {
    const { lan, desk, tower, mini } = home;
    await home.form([mini]);
    lan.cut([desk.link], [tower.link]);
    const throughMini = await tower.run(await desk.run('skein invite'));
    assert.ok(throughMini.includes(`at ${mini.link.address}:9000.`), throughMini);
    lan.heal();
    await tower.start();
    // The release cannot vote in this cluster, but it runs modules.
    const { node } = await tower.api.call('GET /api/v1/status');
    await until('tower joins', () => tower.log.includes('session-opened'));
    assert.equal(await desk.run(`skein exec --node ${node.name} -- uname -n`), 'tower');

    await mini.kill();
    await mini.run('rm -r .config');
    await mini.run(await tower.run('skein invite'));
    await mini.start();
    await home.ready([desk, mini]);
  },
  options,
);

for (const [title, originalName, copyName] of [
  ['the original stays', 'desk', 'mini'],
  ['the original stays if the copy is the release', 'desk', 'tower'],
  ['the original stays if it is the release', 'tower', 'desk'],
] as const)
  homeTest(
    `when a copy of a node starts with an old clock, ${title}`,
    async (home) => {
      const [original, copy] = [home[originalName], home[copyName]];
      await original.start();
      await home.ready([original]);
      await copy.run(await original.run('skein invite'));
      await copy.run('mkdir -p -m 700 .local/share/skein/0');
      const keyFile = '.local/share/skein/0/node.key';
      copy.write(keyFile, readFileSync(original.path(keyFile)));
      copy.write('old-clock.cjs', 'const { now } = Date; Date.now = () => now() - 21 * 86400000;');
      copy.launch('node --require ./old-clock.cjs /opt/bin/skein');

      await until('one of them stops', () => !original.isRunning || !copy.isRunning);
      assert.ok(original.isRunning);
      await until(
        'both say why',
        () => original.log.includes('node-cloned') && copy.log.includes('NODE_CLONED'),
      );
      await home.ready([original]);
    },
    options,
  );
