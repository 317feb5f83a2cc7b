/**
 * The runs that each release submitted for the requests, in `specs/COMMIT.jsonl`. A line has the name
 * of a request and its run. A release has no line for a request that it refused, or for which the
 * previous release has the same run.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { RELEASES } from '../../../protocol/releases.ts';
import { released } from '../released.ts';
import { compileRequests } from './compile.ts';
import { requestsOf } from './requests.ts';

/** The changelog names the pipelines whose keys of earlier releases are refused. */
export const RECORDED_RELEASES = RELEASES.filter(({ level }) => level >= 5);

type Line = readonly [name: string, spec: RunSpec];

function fileOf(commit: string): URL {
  return new URL(`specs/${commit}.jsonl`, import.meta.url);
}

export function storedSpecs(commit: string): Line[] {
  const lines = readFileSync(fileOf(commit), 'utf8').trimEnd().split('\n');
  return lines.map((line) => JSON.parse(line) as Line);
}

/** Submits the requests with the command line of a release, and stores its runs. */
export async function record(commit: string): Promise<void> {
  const position = RECORDED_RELEASES.findIndex((release) => release.commit === commit);
  assert.notEqual(position, -1, `${commit} is not a release; add it to test/protocol/releases.ts`);
  const earlier = new Map(
    RECORDED_RELEASES.slice(0, position).flatMap((release) => storedSpecs(release.commit)),
  );
  const { program, skip } = released(commit);
  assert.equal(skip, undefined);
  const { main } = (await import(
    new URL('../src/cli/main.ts', pathToFileURL(program)).href
  )) as typeof import('../../../../src/cli/main.ts');
  let text = '';
  for (const [name, { specs, said }] of await compileRequests(main, requestsOf(commit).requests)) {
    const [spec] = specs;
    if (spec === undefined) console.log(`${name} is refused: ${said.split('\n')[0]!}`);
    else if (!isDeepStrictEqual(spec, earlier.get(name)))
      text += `${JSON.stringify([name, spec])}\n`;
  }
  writeFileSync(fileOf(commit), text);
}
