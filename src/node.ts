#!/usr/bin/env node
/**
 * The entry point of the `skein` executable. This file must run on any Node.js with ES modules, so
 * it checks the version before it imports anything else.
 */
import { fileURLToPath } from 'node:url';
import { nodeProblem } from './node-version.ts';

const problem = nodeProblem();
if (problem === '') {
  const { runProcess } = await import('./cli/process.ts');
  await runProcess(process.argv.slice(2));
} else {
  const { reexecute } = await import('./cli/reexecute.ts');
  reexecute({ script: fileURLToPath(import.meta.url), argv: process.argv.slice(2), problem });
}
