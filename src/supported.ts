/**
 * `dist/index.js` imports this module first, so an unsupported Node.js gets a clear error before
 * any other code is evaluated.
 */
import { nodeProblem } from './node-version.ts';

const problem = nodeProblem();
if (problem !== '') throw new Error(problem);
