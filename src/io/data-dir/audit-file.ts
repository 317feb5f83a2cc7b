/** Stores the audit entries that the cluster has not committed yet in the data directory. */
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isValidChange } from '../../core/cell/state/audit.ts';
import type { Change } from '../../records/access.ts';
import type { AuditStore } from '../../runtime/audit/outbox.ts';
import { replaceSecretFile } from '../key/secret-file.ts';

export function auditFile(dataDir: string): AuditStore {
  const path = join(dataDir, 'pending-audit.json');
  return {
    load() {
      const changes = existsSync(path) ? readChanges(path) : [];
      if (changes !== undefined) return changes;
      // The next save must not overwrite what an operator may still be able to read.
      renameSync(path, `${path}.damaged`);
      throw new Error(`the file is damaged or unreadable, and was moved to ${path}.damaged`);
    },
    save(changes) {
      if (changes.length === 0) rmSync(path, { force: true });
      else replaceSecretFile(path, JSON.stringify(changes));
    },
  };
}

function readChanges(path: string): Change[] | undefined {
  try {
    const changes = JSON.parse(readFileSync(path, 'utf8')) as Change[];
    return changes.every((change) => isValidChange(change)) ? changes : undefined;
  } catch {
    return undefined;
  }
}
