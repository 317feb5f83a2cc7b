/** Gets traces from a reference tool, and caches them on disk by the hash of the case. */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Case, System } from './case.ts';
import { createCheckout } from './checkout.ts';
import { runOffline } from './offline.ts';
import type { Trace } from './trace.ts';

export class Reference {
  readonly #system: System;
  readonly #cache: string | undefined;
  #version: Promise<string> | undefined;

  /** @param cache The directory for traces. Without it, the tool runs every time. */
  constructor(system: System, cache?: string) {
    this.#system = system;
    this.#cache = cache;
  }

  async trace(given: Case): Promise<Trace> {
    if (this.#cache === undefined) return this.#record(given);
    this.#version ??= inScratch(
      async (root) => (await runOffline(this.#system.version, root, { HOME: root })).stdout,
    );
    const key = JSON.stringify([await this.#version, given]);
    const file = join(this.#cache, `${createHash('sha256').update(key).digest('hex')}.json`);
    if (existsSync(file)) return JSON.parse(readFileSync(file, 'utf8')) as Trace;
    const trace = await this.#record(given);
    mkdirSync(this.#cache, { recursive: true });
    writeFileSync(`${file}.${process.pid}`, JSON.stringify(trace));
    renameSync(`${file}.${process.pid}`, file);
    return trace;
  }

  #record(given: Case): Promise<Trace> {
    return inScratch((root) => {
      const place = {
        checkout: join(root, 'app'),
        scratch: join(root, 'scratch'),
        traceFile: join(root, 'trace'),
      };
      createCheckout(place.checkout, given);
      mkdirSync(place.scratch);
      return this.#system.runReference(given, place);
    });
  }
}

async function inScratch<T>(use: (root: string) => Promise<T>): Promise<T> {
  const root = mkdtempSync(join(tmpdir(), 'skein-reference-'));
  try {
    return await use(root);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
