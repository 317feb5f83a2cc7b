/**
 * Removes the containers that a supervisor has left in the engine. Each container has a record on
 * disk while it may exist, so a node that has none never calls the engine.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { tryOr } from '../../../errors.ts';
import { callEngine } from '../../capabilities/container-engine.ts';

/** The label whose value is the SKEIN_EXECUTION value of a container's shells. */
export const EXECUTION_LABEL = 'skein.execution';

const ANSWER_MS = 10_000;
/** The engine may be removing the container itself, in which case a second removal fails. */
const REMOVALS_MAX = 10;
const REMOVAL_PAUSE_MS = 100;

export interface ContainerRecord {
  readonly mark: string;
  /** The path of the engine's client. */
  readonly path: string;
  /** Whether the container needs time to give its files back to the node's user. */
  readonly restoresOwner: boolean;
}

export function containerName(mark: string): string {
  return `skein-${mark.replace('/', '-')}`;
}

function recordsOf(workDir: string): string {
  return join(workDir, 'containers');
}

/** Call it before the container is created. Throws file-system errors. */
export function recordContainer(workDir: string, record: ContainerRecord): void {
  mkdirSync(recordsOf(workDir), { recursive: true, mode: 0o700 });
  writeFileSync(join(recordsOf(workDir), containerName(record.mark)), JSON.stringify(record));
}

export function forgetContainer(workDir: string, mark: string): void {
  try {
    rmSync(join(recordsOf(workDir), containerName(mark)), { force: true });
  } catch {
    // The next sweep finds that the container is gone.
  }
}

/** Removes a container and its record. Resolves to whether the engine confirms that it is gone. */
export async function removeContainer(workDir: string, record: ContainerRecord): Promise<boolean> {
  const { mark } = record;
  const filter = `--filter=label=${EXECUTION_LABEL}=${mark}`;
  for (let removals = 0; removals < REMOVALS_MAX; removals++) {
    const { ok, stdout } = await callEngine(record, ['ps', '--all', '--quiet', filter], ANSWER_MS);
    if (!ok) return false;
    const ids = stdout.split('\n').filter((id) => id !== '');
    if (ids.length === 0) {
      forgetContainer(workDir, mark);
      return true;
    }
    if (removals > 0) await pause(REMOVAL_PAUSE_MS);
    else if (record.restoresOwner) await callEngine(record, ['wait', ...ids], ANSWER_MS);
    await callEngine(record, ['rm', '--force', '--volumes', ...ids], ANSWER_MS);
  }
  return false;
}

/** Implements `Driver.sweep`. */
export async function sweepContainers(markPrefix: string, workDir: string): Promise<boolean> {
  const records = readRecords(workDir).filter(({ mark }) => mark.startsWith(markPrefix));
  const results = await Promise.all(records.map((record) => removeContainer(workDir, record)));
  return !results.includes(false);
}

function readRecords(workDir: string): ContainerRecord[] {
  const read = (name: string): ContainerRecord[] => {
    try {
      return [JSON.parse(readFileSync(join(recordsOf(workDir), name), 'utf8')) as ContainerRecord];
    } catch {
      // A record is incomplete only if its container was never created.
      return [];
    }
  };
  return tryOr(() => readdirSync(recordsOf(workDir)).flatMap(read), []);
}
