/**
 * GitLab CI, with gitlab-ci-local's shell executor as the reference. `scheduling.ts` names the cases in
 * which the tool's runs are corrected, and the generator notes each case that it avoids. Scripts do not
 * tell an unset variable from an empty one. Includes, triggers, retries, caches, images, `changes`,
 * `exists` and `rules:needs` are not generated.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Place, System } from '../case.ts';
import { UNSHARE } from '../offline.ts';
import type { Trace } from '../trace.ts';
import { generate, type GitLabCase } from './generate.ts';
import type { Request, Response } from './local-run.ts';

const CASE_MS_MAX = 300_000;

export const system: System<GitLabCase> = {
  version: ['gitlab-ci-local', '--version'],
  unset: ['ARCH', 'LEVEL', 'MODE', 'NOTE', 'OS', 'UNDEFINED'],
  generate,
  runReference,
};

/** It ends when this process does, which closes its channel. */
let child: ChildProcess | undefined;

async function runReference(given: GitLabCase, place: Place): Promise<Trace> {
  child ??= spawn(
    'unshare',
    [...UNSHARE, process.execPath, join(import.meta.dirname, 'local-run.ts')],
    {
      env: { PATH: process.env['PATH'], HOME: place.scratch, GIT_CONFIG_NOSYSTEM: '1' },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    },
  );
  child.unref();
  child.channel?.ref();
  try {
    child.send({ given, place } satisfies Request);
    const [response] = (await once(child, 'message', {
      signal: AbortSignal.timeout(CASE_MS_MAX),
    })) as [Response];
    if ('error' in response) throw new Error(`gitlab-ci-local failed: ${response.error}`);
    return response.trace;
  } finally {
    child.channel?.unref();
  }
}
