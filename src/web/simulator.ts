/** Starts the simulator, which runs a cluster of real node code in a web worker. */
import type { Reply } from '../../sim/browser/messages.ts';
import type { SessionView } from '../../sim/browser/view.ts';
import type { Simulator } from './simulator/engine.ts';

/** The URL of the worker script, set by the build. */
declare const SIMULATOR_PROGRAM: string;

/**
 * The part of the Trusted Types API used here. Browsers that enforce it start a worker only from a
 * URL created by an allowed policy.
 */
interface TrustedTypes {
  createPolicy(
    name: string,
    rules: { readonly createScriptURL: (address: string) => string },
  ): { createScriptURL(address: string): string };
}

let policy: Pick<ReturnType<TrustedTypes['createPolicy']>, 'createScriptURL'> | undefined;

/**
 * Starts the simulator in a web worker.
 * @param program The URL of the worker script. Pass it when the script is not served by the node.
 */
export function startSimulator(program = SIMULATOR_PROGRAM): Simulator {
  const { trustedTypes } = globalThis as { readonly trustedTypes?: TrustedTypes };
  const same = { createScriptURL: (address: string) => address };
  policy ??= trustedTypes?.createPolicy('skein', same) ?? same;
  return simulatorIn(new Worker(policy.createScriptURL(program)));
}

function simulatorIn(worker: Worker): Simulator {
  const waiting: { resolve: (view: SessionView) => void; reject: (error: Error) => void }[] = [];
  worker.addEventListener('message', ({ data }: MessageEvent<Reply>) => {
    const first = waiting.shift();
    if ('view' in data) first?.resolve(data.view);
    else first?.reject(new Error(data.error));
  });
  worker.addEventListener('error', (event) => {
    for (const { reject } of waiting.splice(0))
      reject(new Error(event.message || 'The simulator failed to start'));
  });
  return {
    ask: (request) =>
      new Promise((resolve, reject) => {
        waiting.push({ resolve, reject });
        worker.postMessage(request, []);
      }),
    end: () => worker.terminate(),
  };
}
