/** Renders the HTML report as one self-contained file with markup, styles, script and data. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { buildSync } from 'esbuild';
import type { ReplayData } from './data.ts';

const folder = path.join(import.meta.dirname, 'page');

/** Bundles the report's script into one file without imports. */
function bundleProgram(): string {
  const { outputFiles } = buildSync({
    entryPoints: [path.join(folder, 'main.ts')],
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    write: false,
    legalComments: 'none',
    charset: 'utf8',
  });
  return outputFiles[0]?.text ?? '';
}

/**
 * Serialises data for a script element, escaped so that it cannot close the element or open a
 * comment.
 */
export function embeddedJson(data: unknown): string {
  return JSON.stringify(data)
    .replaceAll('<', '\\u003c')
    .replaceAll('\u2028', '\\u2028')
    .replaceAll('\u2029', '\\u2029');
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}

export function renderPage(data: ReplayData): string {
  const parts: Readonly<Record<string, string>> = {
    title: escaped(`Skein simulator: ${data.seed}`),
    style: ['base.css', 'style.css']
      .map((file) => readFileSync(path.join(folder, file), 'utf8'))
      .join(''),
    program: bundleProgram().replaceAll('</script', '<\\/script'),
    data: embeddedJson(data),
  };
  return readFileSync(path.join(folder, 'page.html'), 'utf8').replaceAll(
    /\{\{(\w+)\}\}/g,
    (_, name: string) => parts[name] ?? '',
  );
}
