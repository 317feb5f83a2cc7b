/** Shell commands and probes for what GNU, BSD and BusyBox systems do differently. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shellQuote } from '../../src/core/text/shell-quote.ts';
import { findTool } from '../../src/executor/capabilities/tools.ts';

/** Returns the reason to skip a test that needs this program, or false if it is installed. */
export function lacks(program: string): string | false {
  return findTool(program, process.env['PATH'] ?? '') === undefined && `needs ${program}`;
}

/** Returns a command that runs JavaScript once for each of its arguments, which is `file`. */
export function forEachFile(code: string): string {
  const script = `for (const file of process.argv.slice(1)) ${code}`;
  return `${shellQuote(process.execPath)} -e ${shellQuote(script)}`;
}

/** Prints the permissions of files in octal, like GNU's `stat -c %a`. */
export const PRINT_MODE = forEachFile('console.log((fs.statSync(file).mode & 0o7777).toString(8))');

/** Runs a program in a new session. macOS has Perl, but no `setsid`. */
export const SETSID =
  process.platform === 'linux' ? 'setsid' : `perl -MPOSIX -e 'setsid; exec @ARGV'`;

/** Whether the temporary directory can hold a file name that is not UTF-8, which APFS cannot. */
export function allowsAnyBytesInNames(): boolean {
  const directory = mkdtempSync(join(tmpdir(), 'skein-names-'));
  try {
    writeFileSync(Buffer.concat([Buffer.from(join(directory, 'a')), Buffer.of(0xff)]), '');
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EILSEQ') return false;
    throw error;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
