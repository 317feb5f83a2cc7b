/** Lists all graphics devices of the host, including built-in ones. They give the label `gpu`. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { GPUS_MAX } from '../../../records/gpus.ts';
import { runProbe } from '../tools.ts';
import { nvidiaSmi } from './nvidia.ts';

const NAME_LENGTH_MAX = 100;
const NVIDIA_FOLDER = '/proc/driver/nvidia/gpus';

let probed: Promise<string[]> | undefined;

/**
 * Returns one name per device, so identical GPUs appear more than once. The result is cached per
 * process.
 */
export function probeGpuNames(): Promise<string[]> {
  probed ??= askAll();
  return probed;
}

async function askAll(): Promise<string[]> {
  const nvidia = namesOfNvidiaSmi(
    (await runProbe(nvidiaSmi(), ['--query-gpu=name', '--format=csv,noheader'])) ?? '',
  );
  const driver = nvidia.length > 0 ? nvidia : namesOfDriver(NVIDIA_FOLDER);
  if (process.platform === 'darwin')
    return bounded(
      namesOfMac((await runProbe('system_profiler', ['SPDisplaysDataType', '-json'])) ?? ''),
    );
  const others =
    process.platform === 'linux' ? namesOfLspci((await runProbe('lspci', ['-mm'])) ?? '') : [];
  // Prefer the driver's names for NVIDIA GPUs to those from lspci.
  return bounded([
    ...driver,
    ...(driver.length > 0 ? others.filter((name) => !/nvidia/i.test(name)) : others),
  ]);
}

export function namesOfNvidiaSmi(text: string): string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !/^(no devices|nvidia-smi|failed|error)/i.test(line));
}

/**
 * Parses lines such as `01:00.0 "VGA compatible controller" "Intel Corporation" "UHD Graphics 620"
 * -r07 …`. The emulated adapters of virtual machines are skipped.
 */
export function namesOfLspci(text: string): string[] {
  const names: string[] = [];
  for (const line of text.split('\n')) {
    const [kind, vendor, device] = [...line.matchAll(/"([^"]*)"/g)].map((match) => match[1] ?? '');
    if (
      !/^(VGA compatible|3D|Display) controller/.test(kind ?? '') ||
      !/nvidia|amd|ati |advanced micro|intel/i.test(vendor ?? '')
    )
      continue;
    names.push(`${vendor} ${device ?? ''}`.trim());
  }
  return names;
}

function namesOfDriver(folder: string): string[] {
  try {
    return readdirSync(folder).flatMap(
      (name) =>
        /^Model:\s*(.+)$/m
          .exec(readFileSync(join(folder, name, 'information'), 'utf8'))?.[1]
          ?.trim() ?? [],
    );
  } catch {
    return [];
  }
}

export function namesOfMac(text: string): string[] {
  try {
    const { SPDisplaysDataType: cards } = JSON.parse(text) as {
      SPDisplaysDataType?: { sppci_model?: unknown }[];
    };
    return (cards ?? []).flatMap((card) =>
      typeof card.sppci_model === 'string' ? [card.sppci_model] : [],
    );
  } catch {
    return [];
  }
}

function bounded(names: string[]): string[] {
  return names.slice(0, GPUS_MAX).map((name) => name.slice(0, NAME_LENGTH_MAX));
}
