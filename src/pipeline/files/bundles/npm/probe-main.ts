/**
 * The entry point of `node package-probe.js FILE`, which exits with 0 if FILE can be imported without
 * addons. It creates `FILE.addon` if the import tries to load one, and `FILE.answered` unless
 * the exit code says more about this machine than about FILE.
 */
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { withSystemErrorNames } from '../../../../errors.ts';

const SHORTAGE = /\b(?:EAGAIN|EDQUOT|EIO|EMFILE|ENFILE|ENOMEM|ENOSPC|ETIMEDOUT)\b/;

const file = process.argv[2] ?? '';
// A package may end the process itself.
const markAnswered = (): void => writeFileSync(`${file}.answered`, '');
process.on('exit', markAnswered);
process.dlopen = () => {
  writeFileSync(`${file}.addon`, '');
  throw Object.assign(new Error('addons are disabled'), { code: 'ERR_DLOPEN_FAILED' });
};
import(pathToFileURL(file).href).then(
  () => process.exit(0),
  (error: unknown) => {
    const shortage = SHORTAGE.exec(withSystemErrorNames(String(error)))?.[0];
    if (shortage !== undefined) {
      process.off('exit', markAnswered);
      writeFileSync(2, `\n${shortage}\n`);
    }
    process.exit(1);
  },
);
