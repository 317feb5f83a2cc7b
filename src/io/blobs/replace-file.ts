/** Renames a file over a stored one. Windows refuses that while the target is read-only or open. */
import fs from 'node:fs';
import { rename } from 'node:fs/promises';

export async function replaceFile(file: string, target: string): Promise<void> {
  if (process.platform === 'win32') replaceFileSync(file, target);
  else await rename(file, target);
}

export function replaceFileSync(file: string, target: string): void {
  if (process.platform !== 'win32' || !fs.existsSync(target)) return fs.renameSync(file, target);
  fs.chmodSync(target, 0o600);
  try {
    fs.renameSync(file, target);
  } catch (error) {
    fs.chmodSync(target, 0o400);
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error;
    replaceOpenFile(file, target);
  }
}

/** An open file can still be moved away. This is the last resort, because it is not atomic. */
function replaceOpenFile(file: string, target: string): void {
  const replaced = `${file}.replaced`;
  fs.renameSync(target, replaced);
  try {
    fs.renameSync(file, target);
  } catch (error) {
    fs.renameSync(replaced, target);
    throw error;
  }
  fs.unlinkSync(replaced);
}
