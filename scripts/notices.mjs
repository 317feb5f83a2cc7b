/** Collects the licences of the bundled packages. Most require their text to be distributed. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Returns the text of NOTICES.txt.
 *
 * @param {string} root
 * @param {readonly string[]} files The bundled files, relative to `root`.
 */
export function noticesOf(root, files) {
  const folders = new Set(
    files.flatMap((file) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(file) ?? []),
  );
  /** Package names by licence text, which many packages share. @type {Map<string, string[]>} */
  const byText = new Map();
  for (const folder of [...folders].toSorted()) {
    const { name, version, license } = JSON.parse(
      readFileSync(path.join(root, folder, 'package.json'), 'utf8'),
    );
    const texts = readdirSync(path.join(root, folder))
      .filter((file) => /^(?:licen[sc]e|copying|notice)/i.test(file))
      .toSorted()
      .map((file) => readFileSync(path.join(root, folder, file), 'utf8').trim());
    const text = texts.length > 0 ? texts.join('\n\n') : `Licence: ${license}`;
    byText.set(text, [...(byText.get(text) ?? []), `${name} ${version}`]);
  }
  return Array.from(byText, ([text, names]) => `${names.join('\n')}\n\n${text}\n`).join(
    `\n${'-'.repeat(80)}\n\n`,
  );
}
