/**
 * The build writes `status`, `run` and `up` once more, each as one file without the other commands.
 * Loading the many small files that they share with the rest of the program takes a third of their
 * time. `exec` is in the file of `run`, because the two have most of their code in common.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { CachedScript, runCachedScript } from './cached-script.ts';
import { withDefaultCommand } from './default-command.ts';
import type * as Cli from './process.ts';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

/** Runs the command line, from the command's own file if that is possible. */
export async function runCommand(argv: readonly string[]): Promise<void> {
  const takeNodeProcess = mayRunLocally(argv)
    ? (await import('./local/spawn-node.ts')).spawnNodeAhead()
    : undefined;
  const name = bundledCommand(withDefaultCommand(argv));
  if (name === undefined)
    return (await import('./process.ts')).runProcess(argv, { takeNodeProcess });
  const url = new URL(`./command-${name === 'exec' ? 'run' : name}.js`, import.meta.url);
  const file = fileURLToPath(url);
  if (name !== 'up') {
    // Commands that share a file call different functions, so each saves its own code.
    const bundle = runCachedScript(file, undefined, `command-${name}.js`);
    return exportsOf(bundle, url).runProcess(argv, { takeNodeProcess });
  }
  const script = new CachedScript(file);
  // Save the code right after start-up, because V8 later discards functions that are not called.
  if (script.hasCode)
    return exportsOf(script.run(), url).runProcess(argv, { onAssembled: () => script.save(true) });
  // Parsing this large file adds 20 MB to the process for good, so compile it only on exit.
  const saveAtExit = (): void => void process.once('exit', () => script.save(false));
  return (await import('./process.ts')).runProcess(argv, { onAssembled: saveAtExit });
}

/** Runs the node of `--local` from the file of `up`, which loads sooner even without saved code. */
export async function launchPrivateNode(): Promise<void> {
  if (typeof SKEIN_BUILT === 'undefined') return (await import('./process.ts')).runPrivateNode();
  const url = new URL('./command-up.js', import.meta.url);
  const bundle = runCachedScript(fileURLToPath(url), undefined, 'local-node.js');
  return exportsOf(bundle, url).runPrivateNode();
}

/** Guesses whether the command needs a private node. A wrong guess only costs time. */
function mayRunLocally([name, ...words]: readonly string[]): boolean {
  const end = words.indexOf('--');
  const options = end === -1 ? words : words.slice(0, end);
  return (name === 'exec' || name === 'run') && options.includes('--local');
}

/** Returns the command whose own file can run these arguments, if there is one. */
function bundledCommand([name, next = '']: readonly string[]): string | undefined {
  if (typeof SKEIN_BUILT === 'undefined') return undefined;
  if (name === 'status' || name === 'exec' || name === 'up') return name;
  // If the file is missing, as in `skein run list`, the error may suggest another command.
  const isSelfContained = next.startsWith('-')
    ? next !== '-h' && next !== '--help'
    : existsSync(next);
  return name === 'run' && isSelfContained ? name : undefined;
}

/** The value of a command's own file. `scripts/main.mjs` writes its parameter list. */
type Bundle = (
  module: object,
  require: NodeJS.Require,
  url: string,
  importModule: (url: string) => Promise<unknown>,
) => void;

function exportsOf(bundle: unknown, url: URL): typeof Cli {
  const module = { exports: {} };
  (bundle as Bundle)(module, createRequire(url), url.href, (other) => import(other));
  return module.exports as typeof Cli;
}
