/** Converts the tools and versions of setup actions into conda-forge packages. */
import { rangeOf, type Notation } from './versions.ts';

const SAME_NAME = /^(?:bun|s?ccache|deno|dotnet|go|julia|just|ninja|pnpm|ruby|terraform|uv)$/;
const NAMES: Readonly<Record<string, string>> = {
  cargo: 'rust',
  helm: 'kubernetes-helm',
  java: 'openjdk',
  kubectl: 'kubernetes-client',
  node: 'nodejs',
  python3: 'python',
};

/** Returns undefined if no package provides the tool as its setup action does. */
export function packageNotation(tool: string): Notation | undefined {
  const name = SAME_NAME.test(tool) ? tool : NAMES[tool];
  if (name === undefined) return undefined;
  return { key: 'packages', any: name, prefix: `${name}=`, convert: (each) => specOf(name, each) };
}

function specOf(name: string, version: string): string | undefined {
  // A channel does not say which releases are LTS, and an environment has only one version.
  if (/^(?:lts(?:\/[*-]|$)|oldstable)|-dev$|\n/i.test(version.trim())) return undefined;
  const range = rangeOf(name === 'dotnet' ? '' : name, version);
  if (range === '*') return name;
  const bounds = range?.split(/(?<=[\dx*])\s+/).map(boundOf) ?? [undefined];
  return bounds.includes(undefined) ? undefined : name + bounds.join(',');
}

/** In conda, `=3.12` is any 3.12.x, but `>` and `<=` would compare with 3.12.0. */
function boundOf(text: string): string | undefined {
  const [, sign = '=', version] = /^(>=|[<=^~])?\s*v?(\d+(?:\.\d+)*)(?:\.[x*])*$/.exec(text) ?? [];
  if (version === undefined || !'^~'.includes(sign)) return version && sign + version;
  return `>=${version},${(sign === '~' ? /\d+(\.\d+)?/ : /(0\.)*\d+/).exec(version)![0]}.*`;
}
