/**
 * A cluster as people have it at home. Each host has an ordinary user, its own home and temporary
 * directories, and a Docker bridge with the same address as all others. The switch passes no mDNS,
 * and the nodes have default options and join by invitation.
 *
 * ```ts
 * homeTest('runs a command over a slow link', async (home) => {
 *   await home.form();
 *   home.lan.setSpeed(home.mini.link, 20);
 *   await home.desk.run('skein exec --all-nodes -- hostname');
 * });
 * ```
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import test, { type TestContext } from 'node:test';
import { lanProblem, makeLan, type Lan } from '../../../sim/hosts/lan.ts';
import { until } from '../../e2e/support/until.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { HomeHost, type HostDisk } from './home-host.ts';

export const DOCKER_ADDRESS = '172.17.0.1';
const PROGRAM = resolve(import.meta.dirname, '../../../dist/node.js');
const USERS = { desk: 'ada', tower: 'ben', mini: 'cleo' } as const;
const LOG_LINES_SHOWN = 40;
/** One process may have this many clusters at a time. */
const HOMES_MAX = 8;
let homeCount = 0;

/**
 * Returns the first of three user IDs that no other cluster has, and the real machine is unlikely to.
 * All hosts see the same processes, and a starting node kills those that its user has started from a
 * data directory with the same path. The IDs stay below 2^21, which is the limit of tar.
 */
function newFirstUid(): number {
  return 1_000_000 + 3 * ((process.pid % 32_768) * HOMES_MAX + (homeCount++ % HOMES_MAX));
}

type HostName = keyof typeof USERS;

interface HomeOptions {
  /** The `dist/node.js` of each host that has another version of Skein. */
  readonly programs?: Partial<Record<HostName, string>>;
  readonly skip?: string | false | undefined;
}

/** Why this machine cannot make a home cluster, or false if it can. */
export const homeProblem = process.getuid?.() === 0 ? lanProblem() : 'switching users needs root';

/** Declares a test that gets three hosts with Skein installed, but no node running. */
export function homeTest(
  title: string,
  body: (home: HomeCluster, t: TestContext) => Promise<void>,
  { programs = {}, skip = false }: HomeOptions = {},
): void {
  test(
    title,
    { skip: homeProblem === false ? skip : homeProblem, timeout: TEST_MS_MAX },
    async (t) => {
      const home = await makeHome((cleanup) => t.after(cleanup), programs);
      try {
        await body(home, t);
      } catch (error) {
        for (const { name, log } of home.hosts)
          process.stderr.write(`${name}:\n${log.split('\n').slice(-LOG_LINES_SHOWN).join('\n')}\n`);
        throw error;
      }
    },
  );
}

/** @param after Receives the function that removes the hosts. */
export async function makeHome(
  after: (cleanup: () => void) => void,
  programs: HomeOptions['programs'] = {},
  prepare?: (disk: HostDisk) => void,
): Promise<HomeCluster> {
  const lan = makeLan(3);
  const root = mkdtempSync(join(tmpdir(), 'skein-home-'));
  after(() => {
    lan.end();
    rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  });
  lan.setMulticast(false);
  const firstUid = newFirstUid();
  const create = (name: HostName, index: number): Promise<HomeHost> => {
    const link = lan.host(index);
    lan.addInterface(link, 'docker0', `${DOCKER_ADDRESS}/16`);
    const account = { user: USERS[name], uid: firstUid + index };
    const program = programs[name] ?? PROGRAM;
    return HomeHost.create({ name, link, program, prepare, disk: join(root, name), ...account });
  };
  const hosts = await Promise.all([create('desk', 0), create('tower', 1), create('mini', 2)]);
  return new HomeCluster(lan, hosts);
}

export class HomeCluster {
  readonly lan: Lan;
  readonly hosts: readonly HomeHost[];
  readonly desk: HomeHost;
  readonly tower: HomeHost;
  readonly mini: HomeHost;

  constructor(lan: Lan, hosts: readonly [HomeHost, HomeHost, HomeHost]) {
    this.lan = lan;
    this.hosts = hosts;
    [this.desk, this.tower, this.mini] = hosts;
  }

  /**
   * Starts a node on desk, which invites the guests.
   * @param command The command that starts each node.
   * @returns The line that `skein invite` printed while desk was alone.
   */
  async form(
    guests: readonly HomeHost[] = [this.tower, this.mini],
    command?: string,
  ): Promise<string> {
    await this.desk.start(command);
    const invitation = await this.desk.run('skein invite');
    await Promise.all(guests.map((guest) => guest.run(invitation)));
    await Promise.all(guests.map((guest) => guest.start(command)));
    await this.ready([this.desk, ...guests]);
    return invitation;
  }

  /** Waits until these nodes see each other and follow one of them. Three must all be voters. */
  async ready(hosts: readonly HomeHost[] = this.hosts): Promise<void> {
    await until(`${hosts.map(({ name }) => name).join(', ')} are in one cluster`, async () => {
      const statuses = await Promise.all(hosts.map(({ api }) => api.call('GET /api/v1/status')));
      const lists = await Promise.all(hosts.map(({ api }) => api.call('GET /api/v1/nodes')));
      const ids = statuses.map(({ node }) => node.nodeId);
      const hasLeader = ids.some((id) =>
        statuses.every(({ quorum, leaderId }) => quorum && leaderId === id),
      );
      const hasVoters = hosts.length < 3 || statuses.every(({ voters }) => voters.length === 3);
      const areOnline = lists.every(({ nodes }) =>
        ids.every((id) =>
          nodes.some(
            ({ nodeId, state, onlineSince }) =>
              nodeId === id && state === 'alive' && onlineSince !== undefined,
          ),
        ),
      );
      return hasLeader && hasVoters && areOnline;
    });
  }

  /** Waits until every file has two copies. */
  async copied(): Promise<void> {
    await until('every file has two copies', async () => {
      const { replication } = await this.desk.api.call('GET /api/v1/status');
      return replication?.checking === false && replication.singleCopyFiles === 0;
    });
  }

  /** Turns hosts off. Their cables go first, so that no node sees a connection close. */
  async powerOff(hosts: readonly HomeHost[] = this.hosts): Promise<void> {
    for (const { link } of hosts) this.lan.unplug(link);
    await Promise.all(hosts.map((host) => host.kill()));
  }

  async powerOn(hosts: readonly HomeHost[]): Promise<void> {
    for (const { link } of hosts) this.lan.plug(link);
    await Promise.all(hosts.map((host) => host.start()));
  }
}
