/** No host of the home cluster is special, not even the one that invited the others. */
import assert from 'node:assert/strict';
import { homeTest } from '../support/home-cluster.ts';

for (const missing of ['desk', 'tower', 'mini'] as const)
  homeTest(`the cluster works after a power cut if ${missing} stays off`, async (home) => {
    await home.form();
    home[missing].write('p.yaml', 'name: earlier\nmodules: { m: { run: "true" } }\n');
    await home[missing].run('skein run p.yaml');

    await home.powerOff();
    const others = home.hosts.filter(({ name }) => name !== missing);
    await home.powerOn(others);
    await home.ready(others);
    for (const host of others) {
      assert.match(await host.run('skein runs list'), /earlier/);
      assert.match(await host.run('skein exec -- echo working'), /working/);
    }

    await home.powerOn([home[missing]]);
    await home.ready();
  });
