/** Lists the processes of Windows, and those of the MSYS2 runtime on which bash runs there. */
import { runProgram } from '../../process/run-program.ts';
import { systemProgram } from '../shared/search-path.ts';

const LIST_MS_MAX = 15_000;
/** Prints the table that `wmic` would, which recent versions of Windows no longer include. */
const POWERSHELL_LIST = [
  "'ProcessId ParentProcessId CreationDate'",
  "Get-CimInstance Win32_Process | Where-Object CreationDate | ForEach-Object { [string]::Format([cultureinfo]::InvariantCulture, '{0} {1} {2:yyyyMMddHHmmss.ffffff}+000', $_.ProcessId, $_.ParentProcessId, $_.CreationDate.ToUniversalTime()) }",
].join('; ');

export interface WindowsProcess {
  readonly pid: number;
  /** The ID that the parent had. The parent may have exited, and its ID may have been reused. */
  readonly ppid: number;
  /** The start time in Unix milliseconds, or undefined if the system does not report it. */
  readonly startedAt: number | undefined;
}

/** MSYS2 has its own process IDs and groups. */
export interface MsysProcess {
  readonly pid: number;
  readonly ppid: number;
  readonly group: number;
  readonly windowsPid: number;
}

/** Returns all processes, or undefined if they cannot be listed. */
export async function listWindowsProcesses(): Promise<WindowsProcess[] | undefined> {
  const wmic = (columns: string): Promise<string> =>
    outputOf(systemProgram('wbem\\wmic.exe'), ['process', 'get', columns]);
  let text = await wmic('ProcessId,ParentProcessId,CreationDate');
  // Wine has no start times, and its heading is unreadable above narrow columns.
  if (text.includes('Invalid query'))
    text = `ParentProcessId ProcessId\n${await wmic('ParentProcessId,ProcessId')}`;
  const powershell = systemProgram('WindowsPowerShell\\v1.0\\powershell.exe');
  return (
    parseWindowsProcesses(text) ??
    parseWindowsProcesses(
      await outputOf(powershell, ['-NoProfile', '-NonInteractive', '-Command', POWERSHELL_LIST]),
    )
  );
}

/** Parses a table with a heading. Returns undefined if it has no complete row. */
export function parseWindowsProcesses(text: string): WindowsProcess[] | undefined {
  const lines = text.trim().toLowerCase().split('\n');
  const [heading = [], ...rows] = lines.map((line) => line.trim().split(/\s+/));
  const processes = rows
    .filter((row) => row.length === heading.length)
    .map((row) => ({
      pid: Number(row[heading.indexOf('processid')]),
      ppid: Number(row[heading.indexOf('parentprocessid')]),
      startedAt: parseCimTime(row[heading.indexOf('creationdate')] ?? ''),
    }))
    .filter(({ pid, ppid }) => Number.isInteger(pid) && Number.isInteger(ppid));
  return processes.length > 0 ? processes : undefined;
}

/** Parses a time such as `20260301143000.250000+060`, whose offset from UTC is in minutes. */
function parseCimTime(text: string): number | undefined {
  const form = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d\.\d{3})\d*[+-]\d+$/;
  if (!form.test(text)) return undefined;
  const offsetMinutes = Number(/[+-]\d+$/.exec(text)![0]);
  return Date.parse(text.replace(form, '$1-$2-$3T$4:$5:$6Z')) - offsetMinutes * 60_000;
}

/** @param ps The `ps.exe` that belongs to the shell. */
export async function listMsysProcesses(ps: string): Promise<MsysProcess[]> {
  return parseMsysProcesses(await outputOf(ps, ['-e']));
}

/** Parses the columns PID, PPID, PGID and WINPID, which may follow a status letter. */
export function parseMsysProcesses(text: string): MsysProcess[] {
  return Array.from(
    text.matchAll(/^[A-Z]? +(\d+) +(\d+) +(\d+) +(\d+) (?!.*<defunct>)/gm),
    (row) => ({
      pid: Number(row[1]),
      ppid: Number(row[2]),
      group: Number(row[3]),
      windowsPid: Number(row[4]),
    }),
  );
}

/** Runs a program and returns its output as ASCII, even if it fails or writes UTF-16. */
export async function outputOf(file: string, args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await runProgram({
    argv: [file, ...args],
    encoding: 'latin1',
    timeoutMs: LIST_MS_MAX,
  });
  return `${stdout}\n${stderr}`.replaceAll(/[^\n -~]/g, '');
}
