/** Builds tiny conda channels on disk. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface TestPackage {
  readonly name: string;
  readonly version: string;
  readonly depends?: readonly string[];
  /** Files besides `bin/NAME`, which prints the name and the version. */
  readonly files?: Readonly<Record<string, string>>;
}

const FILE_TIME = new Date('2024-01-01');

export function writeChannel(channel: string, list: readonly TestPackage[]): void {
  mkdirSync(join(channel, 'noarch'), { recursive: true });
  const packages: Record<string, object> = {};
  for (const { name, version, depends = [], files } of list) {
    const index = { name, version, depends, build: '0', build_number: 0, subdir: 'noarch' };
    const content = { [`bin/${name}`]: `#!/bin/sh\necho ${name} ${version}\n`, ...files };
    const all = {
      ...content,
      'info/index.json': JSON.stringify(index),
      'info/files': Object.keys(content).join('\n'),
    };
    const source = join(channel, 'source');
    for (const [path, text] of Object.entries(all)) {
      mkdirSync(dirname(join(source, path)), { recursive: true });
      writeFileSync(join(source, path), text, { mode: 0o755 });
      // Two mirrors must have the same checksum, even if they are written in different seconds.
      utimesSync(join(source, path), FILE_TIME, FILE_TIME);
    }
    const file = `${name}-${version}-0.tar.bz2`;
    const archive = join(channel, 'noarch', file);
    execFileSync('tar', ['-cjf', archive, '-C', source, ...Object.keys(all)]);
    const bytes = readFileSync(archive);
    packages[file] = { ...index, size: bytes.length, sha256: hash('sha256', bytes) };
  }
  writeFileSync(join(channel, 'noarch', 'repodata.json'), JSON.stringify({ packages }));
}
