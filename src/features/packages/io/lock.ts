/** The text of a lock. Checksums identify its packages, so any mirror may supply them. */
import { hash } from 'node:crypto';
import type { PackageLock, PackageRequest } from '../../../ports/packages.ts';

/** A package as micromamba reports it. */
export interface PackageRecord {
  readonly channel: string;
  readonly subdir: string;
  readonly fn: string;
  readonly sha256?: string;
  readonly md5?: string;
}

export interface LockContent {
  readonly request: PackageRequest;
  /** For each package, a specification that only its locked build matches. */
  readonly exactSpecs: readonly string[];
  /** `NAME-VERSION-BUILD` of each package, after which micromamba names its files. */
  readonly builds: readonly string[];
  /** The channels in which the solving node found the packages. */
  readonly origins: readonly string[];
}

const PACKAGE_LINE =
  /^(.+)\/[\w-]+\/(\w[\w.+-]*)-([\w.+!]+)-([\w.+]+)\.(?:conda|tar\.bz2)#([\da-f]{64}|[\da-f]{32})$/;
const MD5_LENGTH = 32;
const GPU_LINE = '# for GPUs';

export function withoutCredentials(text: string): string {
  return text.replaceAll(/https?:\/\/\S+/g, (url) =>
    url.replace(/\/\/[^/]*@/, '//').replace(/\/t\/[^/]+/, ''),
  );
}

export function lockOf(request: PackageRequest, records: readonly PackageRecord[]): PackageLock {
  const sorted = records.toSorted((a, b) => (a.fn < b.fn ? -1 : 1));
  const files = sorted.map(({ subdir, fn, sha256, md5 }) => {
    if (!sha256 && !md5) throw new Error(`the channel of ${fn} has no checksum for it`);
    return `${subdir}/${fn}#${sha256 || md5}`;
  });
  const lines = [
    ...request.specs.map((spec) => `# spec ${spec}`),
    ...request.channels.map((channel) => `# channel ${channel}`),
    ...(request.usesGpus === true ? [GPU_LINE] : []),
    ...sorted.map(({ channel }, at) => `${channel}/${files[at]}`),
  ];
  return {
    id: `sha256:${hash('sha256', files.join('\n'))}`,
    text: withoutCredentials(lines.join('\n')),
  };
}

/** Adds or replaces the warning, which is shown with every run that pins this lock. */
export function withWarning({ id, text }: PackageLock, warning: string): PackageLock {
  const line = `# warning ${warning.replaceAll(/\s+/g, ' ').toWellFormed()}`;
  return { id, text: `${line}\n${text.replace(/^# warning .*\n/, '')}` };
}

/** Throws if a line is malformed. */
export function readLock({ text }: PackageLock): LockContent {
  const lines = text.split('\n');
  const after = (start: string): string[] =>
    lines.filter((line) => line.startsWith(start)).map((line) => line.slice(start.length));
  const origins = new Set<string>();
  const builds: string[] = [];
  const exactSpecs = lines
    .filter((line) => !line.startsWith('#'))
    .map((line) => {
      const [, channel, name, version, build, sum] = PACKAGE_LINE.exec(line) ?? [];
      if (sum === undefined) throw new Error(`the lock has an invalid line: ${line}`);
      origins.add(channel!);
      builds.push(`${name}-${version}-${build}`);
      return `${name}==${version}=${build}[${sum.length === MD5_LENGTH ? 'md5' : 'sha256'}=${sum}]`;
    });
  const request = {
    specs: after('# spec '),
    channels: after('# channel '),
    usesGpus: lines.includes(GPU_LINE),
  };
  return { request, exactSpecs, builds, origins: [...origins] };
}
