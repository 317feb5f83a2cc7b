/** Reads from the header of a compiled program or library which platform it was built for. */
import { readStartSync } from '../disk.ts';

/** A Windows program has its header after a stub, which linkers keep far shorter than this. */
const HEADER_BYTES = 4096;

export interface ProgramPlatform {
  /** The operating system, as `process.platform` names it. */
  readonly os: string;
  /** The processors, as `process.arch` names them. Only a universal macOS file has several. */
  readonly archs: readonly string[];
}

/** The processors by ELF's `e_machine` and the width of an address. */
const ELF_ARCHS: Readonly<Record<string, string>> = {
  '3/32': 'ia32',
  '21/64': 'ppc64',
  '22/64': 's390x',
  '40/32': 'arm',
  '62/64': 'x64',
  '183/64': 'arm64',
  '243/64': 'riscv64',
  '258/64': 'loong64',
};
/** The systems by ELF's `EI_OSABI`. Most Linux programs have 0, which names no system. */
const ELF_SYSTEMS: Readonly<Record<number, string>> = { 0: 'linux', 3: 'linux', 9: 'freebsd' };
const MACH_O_ARCHS: Readonly<Record<number, string>> = {
  0x7: 'ia32',
  0x1000007: 'x64',
  0x100000c: 'arm64',
};
const PE_ARCHS: Readonly<Record<number, string>> = {
  0x14c: 'ia32',
  0x8664: 'x64',
  0xaa64: 'arm64',
};

/** A Java class begins like a universal file, but has its version, 45 or more, as the count. */
const UNIVERSAL_ARCHS_MAX = 30;

/**
 * Returns the platform of an ELF, Mach-O or PE file. Returns undefined for any other file, such as
 * a script, and for a system or processor that is not listed here.
 * @throws Error if the file cannot be read
 */
export function programPlatformOf(file: string): ProgramPlatform | undefined {
  return platformOfHeader(Buffer.from(readStartSync(file, HEADER_BYTES)));
}

/** Like `programPlatformOf`, for a file whose first bytes have been read. */
export function platformOfHeader(header: Buffer): ProgramPlatform | undefined {
  const magic = header.toString('hex', 0, 4);
  if (magic === '7f454c46') return elfPlatform(header);
  if (magic === 'cffaedfe' || magic === 'cefaedfe') return machOPlatform(header);
  if (magic === 'cafebabe') return universalPlatform(header, 20);
  if (magic === 'cafebabf') return universalPlatform(header, 32);
  return magic.startsWith('4d5a') ? pePlatform(header) : undefined;
}

function elfPlatform(header: Buffer): ProgramPlatform | undefined {
  if (header.length < 20) return undefined;
  const bits = header[4] === 2 ? 64 : 32;
  const machine = header[5] === 2 ? header.readUInt16BE(18) : header.readUInt16LE(18);
  return knownPlatform(ELF_SYSTEMS[header[7]!], [ELF_ARCHS[`${machine}/${bits}`]]);
}

function machOPlatform(header: Buffer): ProgramPlatform | undefined {
  if (header.length < 8) return undefined;
  return knownPlatform('darwin', [MACH_O_ARCHS[header.readUInt32LE(4)]]);
}

/** @param entryBytes The size of the entry that describes one processor's part of the file. */
function universalPlatform(header: Buffer, entryBytes: number): ProgramPlatform | undefined {
  if (header.length < 8) return undefined;
  const count = header.readUInt32BE(4);
  if (count > UNIVERSAL_ARCHS_MAX || header.length < 8 + count * entryBytes) return undefined;
  const types = Array.from({ length: count }, (_, at) => header.readUInt32BE(8 + at * entryBytes));
  const archs = types.map((type) => MACH_O_ARCHS[type]);
  return knownPlatform('darwin', archs);
}

function pePlatform(header: Buffer): ProgramPlatform | undefined {
  if (header.length < 64) return undefined;
  const start = header.readUInt32LE(60);
  if (header.length < start + 6 || header.toString('latin1', start, start + 4) !== 'PE\0\0')
    return undefined;
  return knownPlatform('win32', [PE_ARCHS[header.readUInt16LE(start + 4)]]);
}

function knownPlatform(
  os: string | undefined,
  found: readonly (string | undefined)[],
): ProgramPlatform | undefined {
  const archs = [...new Set(found.filter((arch) => arch !== undefined))];
  return os === undefined || archs.length === 0 ? undefined : { os, archs };
}
