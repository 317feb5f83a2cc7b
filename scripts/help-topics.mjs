/**
 * Writes the topics of `skein help` into one file, so that an installed Skein needs neither their
 * Markdown files nor the code that declares them.
 */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';

/**
 * @param {string} root
 * @param {string} dist
 */
export async function writeHelpTopics(root, dist) {
  const { build } = await import('esbuild');
  // The Node.js that runs the build may be too old to import TypeScript.
  const outfile = path.join(dist, 'declared-topics.mjs');
  await build({
    absWorkingDir: root,
    entryPoints: ['src/cli/commands/help/entries/declared-topics.ts'],
    outfile,
    bundle: true,
    packages: 'external',
    platform: 'node',
    target: 'node20',
    format: 'esm',
    define: {
      'import.meta.dirname': JSON.stringify(path.join(root, 'src/cli/commands/help/entries')),
    },
    logLevel: 'warning',
  });
  const { declaredTopics } = await import(pathToFileURL(outfile).href);
  writeFileSync(path.join(dist, 'help-topics.json'), JSON.stringify(declaredTopics()));
  rmSync(outfile);
}
