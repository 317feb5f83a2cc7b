/** Describes what the native code of npm packages needs from a node. */
import type { NativePlatform } from '../../../records/npm-packages.ts';
import { GLIBC_TOOL, MUSL_TOOL, NODE_ABI_TOOL } from './builtin-tools.ts';

const TOOL_NAMES = new Map([
  [GLIBC_TOOL, 'glibc'],
  [MUSL_TOOL, 'musl'],
  [NODE_ABI_TOOL, 'Node.js ABI'],
]);

/** Returns a text such as `glibc >=2.28`, or undefined for a tool that is not about native code. */
export function nativeToolText(tool: string, range: string): string | undefined {
  const name = TOOL_NAMES.get(tool);
  return name === undefined || range === '*' ? name : `${name} ${range}`;
}

export function nativePlatformText({ os, arch, tools }: NativePlatform): string {
  const texts = Object.entries(tools).flatMap(([tool, range]) => nativeToolText(tool, range) ?? []);
  return [`${os}/${arch}`, ...texts].join(', ');
}
