#!/usr/bin/env node
/**
 * The entry point of the `skein` executable. This file must run on any Node.js with ES modules, so
 * it checks the version before it imports anything else.
 */
import { fileURLToPath } from 'node:url';
import { nodeProblem } from './node-version.ts';

const script = fileURLToPath(import.meta.url);
const argv = process.argv.slice(2);
const problem = nodeProblem();
if (problem === '') {
  (await import('./cli/compile-cache.ts')).useCompileCache(script);
  await (await import('./cli/command-bundle.ts')).runCommand(argv);
} else {
  const { reexecute } = await import('./cli/reexecute.ts');
  reexecute({ script, argv, problem });
}
