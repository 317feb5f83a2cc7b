/** Builds the site from the Markdown of a repository. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { sitePathOf } from './addresses.ts';
import type { SiteContents } from './config.ts';
import { brokenLinks, readManual, type Manual } from './manual.ts';
import { sidebarOf } from './sidebar.ts';

const site = import.meta.dirname;
const generator = path.join(site, 'node_modules/vitepress/bin/vitepress.js');

export function hasGenerator(): boolean {
  return existsSync(generator);
}

/** @throws Error if a link is broken, or VitePress fails. */
export function buildSite(root: string, output: string): void {
  const manual = readManual(root);
  const broken = brokenLinks(root, manual);
  if (broken.length > 0) throw new Error(`These links are broken:\n${broken.join('\n')}`);
  // The pages import Vue, so they must be below the directory in which it is installed.
  const stage = mkdtempSync(path.join(site, '.stage-'));
  try {
    writeProject(root, manual, stage);
    const args = [generator, 'build', stage, '--outDir', output];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: site,
      encoding: 'utf8',
    });
    // VitePress only logs a page that fails to render, and leaves it empty.
    if (status !== 0 || /^\w*Error\b/m.test(stderr))
      throw new Error(`VitePress failed:\n${stdout}${stderr}`);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

/** Writes a VitePress project with unchanged copies of the pages and their images. */
function writeProject(root: string, manual: Manual, stage: string): void {
  const files = [...manual.values()].flatMap(({ file, images }) => [file, ...images]);
  for (const file of new Set(files))
    cpSync(path.join(root, file), path.join(stage, sitePathOf(file)));
  cpSync(path.join(site, 'icon.svg'), path.join(stage, 'public/icon.svg'));
  const contents: SiteContents = { pages: [...manual.keys()], sidebar: sidebarOf(manual) };
  mkdirSync(path.join(stage, '.vitepress/theme'), { recursive: true });
  writeFileSync(
    path.join(stage, '.vitepress/config.js'),
    `import { configOf } from '../../config.ts';\nexport default configOf(${JSON.stringify(contents)});\n`,
  );
  writeFileSync(
    path.join(stage, '.vitepress/theme/index.js'),
    "import theme from 'vitepress/theme';\nimport '../../../style.css';\nexport default theme;\n",
  );
}
