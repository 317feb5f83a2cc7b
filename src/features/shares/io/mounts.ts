/** Reads what Linux has mounted and is set up to mount, without touching any of those mounts. */
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** Returns the ID of the topmost mount at each mount point. Other systems have none. */
export function currentMounts(): Map<string, string> {
  const mounts = new Map<string, string>();
  for (const line of textOf('/proc/self/mountinfo').split('\n')) {
    const [id, , device, , point] = line.split(' ');
    if (point !== undefined) mounts.set(unescaped(point), `${id} ${device}`);
  }
  return mounts;
}

/** Returns the mount points of /etc/fstab and of systemd's mount units, each with its file. */
export function declaredMounts(): Map<string, string> {
  const mounts = new Map<string, string>();
  for (const [, point] of textOf('/etc/fstab').matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S+)/gm))
    mounts.set(resolve(unescaped(point!)), '/etc/fstab');
  for (const unit of mountUnits('/etc/systemd/system')) {
    const point = /^Where\s*=\s*(\/.*\S)/m.exec(textOf(unit))?.[1];
    if (point !== undefined) mounts.set(resolve(point), unit);
  }
  return mounts;
}

function mountUnits(directory: string): string[] {
  try {
    const names = readdirSync(directory).filter((name) => name.endsWith('.mount'));
    return names.map((name) => resolve(directory, name));
  } catch {
    return [];
  }
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

function unescaped(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_all, octal: string) =>
    String.fromCodePoint(Number.parseInt(octal, 8)),
  );
}
