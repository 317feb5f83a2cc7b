/**
 * The entry point of `node package-probe.js FILE`, which exits with 0 if FILE can be imported without
 * addons. It creates `FILE.addon` if the import tries to load one.
 */
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

const file = process.argv[2] ?? '';
process.dlopen = () => {
  writeFileSync(`${file}.addon`, '');
  throw Object.assign(new Error('addons are disabled'), { code: 'ERR_DLOPEN_FAILED' });
};
import(pathToFileURL(file).href).then(
  () => process.exit(0),
  () => process.exit(1),
);
