/** This version and the last release, which runs on tower, may have different versions of libp2p. */
import assert from 'node:assert/strict';
import { released } from '../../e2e/support/released.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { homeTest } from '../support/home-cluster.ts';

const { program, skip } = released(LAST_RELEASE.commit);
const FILE_MIB = 200;
/** A shared key needs no invitation, which would tell a node the other's address. */
const START = `env SKEIN_KEY=${'A'.repeat(43)} skein`;

for (const discovery of ['mDNS', '--bootstrap'] as const)
  homeTest(
    `the last release and this version meet by ${discovery}, and send each other a large file`,
    async (home) => {
      const { lan, desk, tower } = home;
      lan.setMulticast(discovery === 'mDNS');
      // The release starts first, so that the cluster keeps its level.
      await tower.start(START);
      await home.ready([tower]);
      await desk.start(
        discovery === 'mDNS' ? START : `${START} --bootstrap ${tower.link.address}:9000`,
      );
      await home.ready([desk, tower]);

      for (const [sender, receiver] of [
        [desk, tower],
        [tower, desk],
      ] as const) {
        const { node } = await receiver.api.call('GET /api/v1/status');
        await sender.run(`head -c ${FILE_MIB}M /dev/urandom > large`);
        const check = '$(uname -n) $(sha256sum < large)';
        const here = await sender.run(`echo "${check}"`);
        const there = await sender.run(
          `echo large | skein exec --node ${node.name} --shell -- 'test -s {} && echo "${check}"'`,
        );
        assert.equal(there, here.replace(sender.name, receiver.name));
      }
    },
    { programs: { tower: program }, skip },
  );
