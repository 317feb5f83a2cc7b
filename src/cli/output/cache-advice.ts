/** Suggests `cache: strict` the first time that a user runs a pipeline which it would help. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { cacheRoot } from '../../io/paths.ts';
import { strictCacheAdvice } from '../../pipeline/compile/cache/strict-cache.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import { line, type CliIo } from '../io.ts';

export function adviseOnce(io: CliIo, { origin }: Pipeline, spec: RunSpec): void {
  const advice = strictCacheAdvice(spec);
  if (advice === undefined) return;
  const name = hash('sha256', JSON.stringify([origin.directory, spec.name]));
  const marker = join(cacheRoot(io.env), 'advice', name);
  if (existsSync(marker)) return;
  line(io.stderr, `note: ${advice}`);
  try {
    mkdirSync(dirname(marker), { recursive: true, mode: 0o700 });
    writeFileSync(marker, '');
  } catch {
    // Without a writable cache directory, the advice is repeated.
  }
}
