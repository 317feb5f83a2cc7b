/** The three nodes on which the guides' examples run. Each has a home directory of its own. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { until } from '../../../examples/demo/until.ts';
import { nodeProgram } from '../../support/built.ts';
import { privately, shell, startEventOf, type Environment } from './cluster-of-one.ts';

/** The user sits at this node. */
export const FIRST_HOST = 'desk';
const OTHER_HOSTS = ['tower', 'mini'];
const KEY_FILE = '.config/skein/cluster.key';
const JOIN_MS_MAX = 90_000;

export class ExampleCluster {
  /** This directory takes the place of `/` for the absolute paths in examples. */
  readonly root = realpathSync(mkdtempSync(path.join(tmpdir(), 'skein-')));
  readonly #processes = new Map<string, ChildProcess>();
  readonly #addresses = new Map<string, { readonly http: string; readonly p2p: string }>();

  async start(): Promise<void> {
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${nodeProgram}' "$@"\n`;
    write(`${this.root}/bin/skein`, launcher, 0o755);
    write(`${this.root}/mnt/nas/README`, 'An empty share would count as unmounted.\n');
    mkdirSync(`${this.root}/srv`);
    for (const host of [FIRST_HOST, ...OTHER_HOSTS]) {
      const config = `name: ${host}\nslots: 4\nshare: [nas=${this.root}/mnt/nas]\n`;
      write(`${this.homeOf(host)}/.config/skein/config.yaml`, config);
    }
    await this.#startNode(FIRST_HOST);
    for (const host of OTHER_HOSTS)
      cpSync(`${this.homeOf(FIRST_HOST)}/${KEY_FILE}`, `${this.homeOf(host)}/${KEY_FILE}`);
    await Promise.all(OTHER_HOSTS.map((host) => this.#startNode(host)));
    await this.#untilListed(FIRST_HOST, [FIRST_HOST, ...OTHER_HOSTS], /\b(?:leader|voter)\b/);
  }

  async restart(host: string, flags: readonly string[]): Promise<void> {
    await this.kill(host, 'SIGTERM');
    await this.#startNode(host, flags);
    await this.#untilListed(host, [host], /\b(?:alive|draining)\b/);
  }

  async kill(host: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#processes.get(host) ?? assert.fail(`there is no node ${host}`);
    if (child.kill(signal)) await once(child, 'exit');
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((host) => this.kill(host)));
    // Stored trees are read-only.
    await shell(`chmod -R u+w '${this.root}'`, {});
    rmSync(this.root, { recursive: true, force: true, maxRetries: 5 });
  }

  homeOf(host: string): string {
    return `${this.root}/home/${host === FIRST_HOST ? 'ada' : host}`;
  }

  environmentOf(host: string): Environment {
    return {
      HOME: this.homeOf(host),
      PATH: [`${this.root}/bin`, path.dirname(process.execPath), process.env['PATH']].join(':'),
      DOCKER_HOST: `unix://${this.root}/docker.sock`,
      SKEIN_NO_MDNS: '1',
      NO_COLOR: '1',
      GITHUB_ACTIONS: '',
      LC_ALL: 'C.UTF-8',
      TZ: 'UTC',
    };
  }

  /** Replaces the paths and the address that the guides use with those of this cluster. */
  toReal(text: string): string {
    return text
      .replaceAll(/(?<![\w.~])\/(?:mnt|srv|home\/ada)\b/g, `${this.root}$&`)
      .replaceAll(/(?:localhost|127\.0\.0\.1):8080/g, this.#addresses.get(FIRST_HOST)!.http);
  }

  toShown(text: string): string {
    return text
      .replaceAll(this.root, '')
      .replaceAll(this.#addresses.get(FIRST_HOST)!.http, '127.0.0.1:8080');
  }

  async #startNode(host: string, flags: readonly string[] = []): Promise<void> {
    this.#addresses.delete(host);
    const args = [
      ...'--p2p-host 127.0.0.1 --p2p-port 0 --http-port 0'.split(' '),
      ...[...this.#addresses.values()].flatMap(({ p2p }) => ['--bootstrap', p2p]),
      ...flags,
    ];
    const child = spawn(process.execPath, [nodeProgram, ...args], {
      env: privately(this.environmentOf(host)),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#processes.set(host, child);
    const event = await startEventOf(child);
    const [p2p = ''] = event['addresses'] as string[];
    this.#addresses.set(host, { http: new URL(String(event['httpUrl'])).host, p2p });
  }

  /** Waits until the rows of `hosts` in the node list of `viewer` match a pattern. */
  async #untilListed(viewer: string, hosts: readonly string[], pattern: RegExp): Promise<void> {
    const check = async (): Promise<true> => {
      const { output } = await shell('skein node list', this.environmentOf(viewer));
      const rows = output.split('\n').filter((row) => pattern.test(row));
      for (const host of hosts)
        assert.ok(
          rows.some((row) => row.includes(host)),
          output,
        );
      return true;
    };
    await until(`${hosts.join(', ')} to join`, check, JOIN_MS_MAX);
  }
}

export function write(file: string, text: string, mode = 0o644): void {
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text, { mode });
}
