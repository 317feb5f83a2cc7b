/**
 * Embeds a node in another program. It is the same node as `node dist/node.js`, and can also run
 * the program's functions as modules.
 */
import { createLibp2pTransport } from '../io/libp2p/transport.ts';
import { checkLibraryOptions } from '../options/library-options.ts';
import { checkTiming, timingProfiles } from '../options/timing.ts';
import { defaultOptions, type NodeOptions } from '../options.ts';
import type { ModuleFunction } from '../ports/module-function.ts';
import type { Observer } from '../ports/observer.ts';
import type { RunningNode } from './running-node.ts';
import { startNode } from './start.ts';

export interface CreateNodeOptions extends Partial<NodeOptions> {
  /**
   * The functions that modules can call, by name. A module with `call: NAME` runs the function in
   * this process, with up to `slots` calls in parallel. A function cannot be killed, only signalled
   * through its AbortSignal. Modules that are effectful or have a limit therefore cannot call these
   * functions.
   */
  readonly modules?: Readonly<Record<string, ModuleFunction>>;
  /**
   * Receives the node's log events.
   * @default none
   */
  readonly observer?: Observer;
  /**
   * Whether to serve the HTTP API, on loopback and on the data directory's socket, for the CLI and
   * browsers.
   * @default true
   */
  readonly http?: boolean;
}

/** @throws SkeinError OPTION_INVALID, DATA_DIR_LOCKED */
export async function createNode(options: CreateNodeOptions = {}): Promise<RunningNode> {
  const {
    modules = {},
    observer = { notify: () => undefined },
    http = true,
    ...given
  } = checkLibraryOptions(options);
  const { profile = 'default' } = given;
  const resolved: NodeOptions = {
    ...defaultOptions(),
    timing: timingProfiles[profile],
    ...given,
  };
  checkTiming(resolved.timing);
  return startNode(resolved, { observer, modules, http, createTransport: createLibp2pTransport });
}
