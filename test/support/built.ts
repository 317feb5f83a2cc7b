/**
 * The programs that unit tests start. The runner sets `TEST_BUILT` once dist/ is up to date, because a built program
 * starts several times as fast as its source.
 */
import path from 'node:path';

const root = path.resolve(import.meta.dirname, '../..');
const isBuilt = process.env['TEST_BUILT'] === '1';

export const nodeProgram = path.join(root, isBuilt ? 'dist/node.js' : 'src/node.ts');

/** Undefined selects the executor's own supervisor. */
export const supervisorProgram = isBuilt ? path.join(root, 'dist/supervisor.js') : undefined;
