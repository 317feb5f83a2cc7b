/** The bundler opens what a tsconfig.json `extends` without asking its plugins, so this comes first. */
import path from 'node:path';
import { SkeinError, tryOr } from '../../../errors.ts';
import { allowedPath, currentBoundary, readFileSync, realpathSync } from '../../disk.ts';

/** Comments, strings and colons. The file is JSON with comments and trailing commas. */
const TOKEN = /\/\/.*|\/\*[^]*?(?:\*\/|$)|"(?:[^"\\]|\\[^])*"?|:/g;

/** @throws SkeinError BUNDLE_FAILED if the commit that is being compiled extends another file. */
export function refuseOutsideBases(): void {
  const { root = '', tsconfigs } = currentBoundary() ?? {};
  const files = new Set(tsconfigs);
  for (const file of files)
    for (const base of basesIn(tryOr(() => readFileSync(file, 'utf8'), ''))) {
      const isPackage = !/^\.\.?(?:[/\\]|$)/.test(base) && !path.isAbsolute(base);
      if (isPackage && !base.includes('..')) continue;
      const place = path.resolve(path.dirname(realpathSync(file)), base);
      for (const each of place === root ? [] : [place, `${place}.json`]) {
        if (isPackage || !tryOr(() => allowedPath(each, 'metadata'), ''))
          throw new SkeinError(
            'BUNDLE_FAILED',
            `${path.relative(root, file)} extends a file outside the repository`,
          );
        files.add(each);
      }
    }
}

function basesIn(text: string): string[] {
  const tokens = (text.match(TOKEN) ?? []).filter((token) => !token.startsWith('/'));
  const strings = tokens.map((token) =>
    token.startsWith('"') ? tryOr(() => JSON.parse(token) as string, '') : undefined,
  );
  let key: string | undefined;
  return strings.flatMap((value, at) => {
    if (tokens[at + 1] !== ':') return key === 'extends' ? (value ?? []) : [];
    key = value;
    return [];
  });
}
