/** The entry point of the process that runs the private node of `--local`. */
import { programPath } from '../../programs.ts';
import { launchPrivateNode } from '../command-bundle.ts';
import { useCompileCache } from '../compile-cache.ts';

useCompileCache(programPath('node'));
await launchPrivateNode();
process.exit();
