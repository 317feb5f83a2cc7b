/** The commands whose request keys must survive an upgrade, with the files that they read. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { RELEASES } from '../../../protocol/releases.ts';
import { allSamplesOf } from '../released-pipelines/samples.ts';
import { sourceOf } from '../released-pipelines/stored.ts';
import { INPUT_FILES } from '../released-pipelines/surroundings.ts';

export interface Request {
  readonly name: string;
  /** The arguments of `skein`. */
  readonly args: readonly string[];
  readonly files: Readonly<Record<string, string>>;
  readonly stdin?: string | undefined;
}

/** Matches a program, and a pipeline that fetches a remote repository. */
const LEFT_OUT = /createNode\(|^source: \{ git:/m;

/** Returns the requests of requests.yaml, and the pipelines of all releases up to `commit`. */
export function requestsOf(commit: string): { requests: Request[]; skip?: string } {
  const requests = new Map<string, Request>();
  const last = RELEASES.findIndex((release) => release.commit === commit);
  for (const release of RELEASES.slice(0, last + 1)) {
    const { folder, skip } = sourceOf(release.commit);
    if (skip !== undefined) return { requests: [], skip };
    for (const { name, entry, files, params } of allSamplesOf(folder)) {
      if (LEFT_OUT.test(files[entry]!)) continue;
      const args = ['run', entry, ...params.flatMap((param) => ['-p', param])];
      const key = JSON.stringify([args, files]);
      if (!requests.has(key)) requests.set(key, { name: `${release.commit} ${name}`, args, files });
    }
  }
  return { requests: [...ownRequests(), ...requests.values()] };
}

function ownRequests(): Request[] {
  const text = readFileSync(new URL('requests.yaml', import.meta.url), 'utf8');
  const written = parse(text) as Record<string, Partial<Request>>;
  return Object.entries(written).map(([name, { args = ['run', 'p.yaml'], files, stdin }]) => ({
    name,
    args,
    files: { ...INPUT_FILES, ...files },
    stdin,
  }));
}
