/** A simulated micromamba, whose channel has one version of every package except `missing`. */
import { Hasher } from '../../src/core/lib/hash.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Packages } from '../../src/ports/packages.ts';

const SOLVE_MS = 200;
const INSTALL_MS = 300;

const idOf = (text: string): string => `sha256:${new Hasher().text(text).hex()}`;

export class PackageHost {
  /** The version that this node finds in the channel. */
  version = 1;
  isOffline = false;
  solves = 0;
  installs = 0;
  /** The environments that the current process has not released. */
  readonly held = new Set<object>();

  port(clock: Clock): Packages {
    this.held.clear();
    return {
      platform: 'linux-64',
      resolve: ({ specs }, done) => {
        this.solves++;
        const text = specs
          .map((name) => `main/noarch/${name}-${this.version}-0.conda#0`)
          .join('\n');
        clock.setTimer(SOLVE_MS, () => {
          if (this.isOffline) done({ type: 'unavailable', reason: 'the channel is offline' });
          else if (specs.includes('missing'))
            done({ type: 'failed', reason: 'nothing provides missing' });
          else done({ type: 'resolved', lock: { id: idOf(text), text } });
        });
      },
      ensure: ({ text }, done) => {
        this.installs++;
        const environment = { prefix: `/packages/${idOf(text)}` };
        this.held.add(environment);
        const release = (): void => void this.held.delete(environment);
        clock.setTimer(INSTALL_MS, () => done({ type: 'ready', environment, release }));
      },
    };
  }
}
