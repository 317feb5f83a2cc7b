/** Finds out whether the host runs on battery. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { PowerSource } from '../../../ports/elastic.ts';
import { failureText, runProgram } from '../../../process/run-program.ts';

const TIMEOUT_MS = 20_000;
const SUPPLIES = '/sys/class/power_supply';
const WINDOWS_QUERY =
  'Add-Type -AssemblyName System.Windows.Forms; [System.Windows.Forms.SystemInformation]::PowerStatus.PowerLineStatus';

export async function readPowerSource(platform = process.platform): Promise<PowerSource> {
  try {
    if (platform === 'linux') return await linuxPowerSource(SUPPLIES);
    if (platform === 'darwin') return parsePmset(await output('/usr/bin/pmset', '-g', 'batt'));
    if (platform !== 'win32') return { unknown: `${platform} is not supported` };
    return parsePowerLine(await output('powershell.exe', '-NoProfile', '-Command', WINDOWS_QUERY));
  } catch (error) {
    return { unknown: (error as Error).message.split('\n')[0]! };
  }
}

/** Whether the host has a built-in battery. It is false if that cannot be determined. */
export async function hasBattery(
  platform = process.platform,
  directory = SUPPLIES,
): Promise<boolean> {
  try {
    if (platform === 'darwin') return pmsetHasBattery(await output('/usr/bin/pmset', '-g', 'batt'));
    if (platform !== 'linux') return false;
    return (await linuxSupplies(directory)).some(({ type }) => type === 'Battery');
  } catch {
    return false;
  }
}

/** Whether the output of `pmset -g batt` lists a built-in battery, as opposed to a UPS. */
export function pmsetHasBattery(text: string): boolean {
  return /^\s*-InternalBattery/m.test(text);
}

async function output(file: string, ...args: string[]): Promise<string> {
  const result = await runProgram({ argv: [file, ...args], timeoutMs: TIMEOUT_MS });
  if (!result.ok) throw new Error(`${file} failed: ${failureText(result)}`);
  return result.stdout;
}

/** Reads the power supplies in sysfs, except those of devices such as a wireless mouse. */
async function linuxSupplies(directory: string): Promise<Record<string, string>[]> {
  const read = async (name: string): Promise<Record<string, string>> => {
    const entries = ['type', 'scope', 'online', 'status', 'present'].map(async (key) => {
      const text = await readFile(join(directory, name, key), 'utf8').catch(() => '');
      return [key, text.trim()] as const;
    });
    return Object.fromEntries(await Promise.all(entries));
  };
  return (await Promise.all((await readdir(directory)).map(read))).filter(
    ({ scope, present }) => scope !== 'Device' && present !== '0',
  );
}

export async function linuxPowerSource(directory: string): Promise<PowerSource> {
  const supplies = await linuxSupplies(directory);
  const batteries = supplies.filter(({ type }) => type === 'Battery' || type === 'UPS');
  const adapters = supplies.filter((one) => !batteries.includes(one) && one['online'] !== '');
  const has = (...states: string[]): boolean =>
    batteries.some(({ status }) => states.includes(status!));
  if (adapters.some(({ online }) => online !== '0')) return 'mains';
  if (has('Discharging')) return 'battery';
  if (has('Charging')) return 'mains';
  // A full battery may take a while to report that it is discharging.
  if (adapters.length > 0 && batteries.length > 0) return 'battery';
  if (has('Full', 'Not charging')) return 'mains';
  return { unknown: `no battery or power adapter reports its state in ${directory}` };
}

/** Parses the output of `pmset -g batt` on macOS. */
export function parsePmset(text: string): PowerSource {
  const source = /drawing from '(AC|Battery|UPS) Power'/.exec(text)?.[1];
  if (source === undefined) return { unknown: 'pmset names no power source' };
  return source === 'AC' ? 'mains' : 'battery';
}

/** Parses a `PowerLineStatus` of Windows. */
export function parsePowerLine(text: string): PowerSource {
  if (text.trim() === 'Online') return 'mains';
  return text.trim() === 'Offline' ? 'battery' : { unknown: 'Windows reports no power source' };
}
