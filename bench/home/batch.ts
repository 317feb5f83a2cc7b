/** Prepares, times and checks one batch of the `home` benchmark. */
import { linkSync, readdirSync, writeFileSync } from 'node:fs';
import type { HomeCluster } from '../../test/hosts/support/home-cluster.ts';
import type { HomeHost } from '../../test/hosts/support/home-host.ts';
import type { Row } from './rows.ts';

/** Creates a directory with a row's input files, which are incompressible. */
export async function makeInputs(
  host: HomeHost,
  directory: string,
  row: Row,
  scale: number,
): Promise<void> {
  const commands = row.megabytes.map(
    (size, at) => `head -c ${Math.ceil(size * scale * 1e6)} /dev/urandom > ${1001 + at}.in`,
  );
  await host.run([`mkdir ${directory}`, `cd ${directory}`, ...commands, 'sync -f .'].join(' && '));
}

export async function linkInputs(from: HomeHost, to: HomeHost, directory: string): Promise<void> {
  await to.run(`mkdir ${directory}`);
  for (const name of readdirSync(from.path(directory)))
    linkSync(from.path(directory, name), to.path(directory, name));
}

/** Sets the links, and installs `crunch FILE MS_PER_MB`, which sleeps and writes half of the file. */
export function applyRow(home: HomeCluster, row: Row): void {
  for (const [at, host] of home.hosts.entries()) {
    home.lan.setSpeed(host.link, row.mbit[at]!);
    const script = `#!/bin/sh
size=$(stat -Lc %s "$1")
sleep $((size * $2 * ${row.slowness?.[at] ?? 1} / 1000000))e-3
head -c $((size / 2)) "$1" > "$1.out"
`;
    writeFileSync(host.path('../../opt/bin/crunch'), script, { mode: 0o755 });
  }
}

/** Returns the seconds that a command takes, with the names of the inputs on its standard input. */
export async function timeBatch(
  host: HomeHost,
  directory: string,
  command: string,
): Promise<number> {
  const startedAt = performance.now();
  await host.run(`cd ${directory} && ls *.in | ${command}`);
  return (performance.now() - startedAt) / 1000;
}

/** Fails unless every input has its result. */
export async function checkResults(host: HomeHost, directory: string): Promise<void> {
  const compare = 'head -c $(($(stat -c %s $file) / 2)) $file | cmp - $file.out';
  await host.run(`for file in ${directory}/*.in; do ${compare} || exit; done`);
}
