/** Joins the parts of the Python client into one file. See clients/python/README.md for their rules. */

const INIT = '__init__';
const FUTURE = 'from __future__ import annotations\n';
const DOCSTRING = /^"""[^]*?"""\n/;
/** Matches an import at the top level, and captures the name of the part if it imports from one. */
const IMPORT = /^(?:import .+|from (?:\.(\w+)|[\w.]+) import (?:\([^)]*\)|.+))\n/gm;
const DEFINITION = /^(?:(?:async )?def |class |(?=\w+(?::.*)? = ))(\w+)/gm;

/**
 * @param parts The source of each file in the package, by its name without `.py`.
 * @throws Error if the parts break a rule, so that the joined file would behave differently.
 */
export function joinPython(parts: ReadonlyMap<string, string>): string {
  const imports = new Set<string>();
  const owners = new Map<string, string>();
  const sections: string[] = [];
  const visited = new Set<string>();
  const visit = (name: string): void => {
    if (visited.has(name)) return;
    visited.add(name);
    const source = parts.get(name)?.replaceAll('\r\n', '\n');
    if (source === undefined) throw new Error(`The Python client has no part ${name}`);
    const body = source
      .replace(DOCSTRING, '')
      .replace(FUTURE, '')
      .replaceAll(IMPORT, (line, part: string | undefined) => {
        if (part === undefined) imports.add(line);
        else if (/\bas\b/.test(line)) throw new Error(`${name}.py renames an import from ${part}`);
        else visit(part);
        return '';
      });
    if (/^\s*from \./m.test(body)) throw new Error(`${name}.py has a nested relative import`);
    for (const [, defined = ''] of body.matchAll(DEFINITION)) {
      const owner = owners.get(defined) ?? name;
      if (owner !== name) throw new Error(`${owner}.py and ${name}.py both define ${defined}`);
      owners.set(defined, name);
    }
    sections.push(`# ---- ${name}.py ----\n\n${body.trim()}\n`);
  };
  visit(INIT);
  const docstring = DOCSTRING.exec(parts.get(INIT)!.replaceAll('\r\n', '\n'))?.[0] ?? '';
  const header = [docstring, FUTURE, [...imports].sort().join('')].join('\n');
  return [header, ...sections].join('\n\n');
}
