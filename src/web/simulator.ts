/** The page's side of the simulator: a cluster of real node code, in a thread of its own. */
import type { Reply } from '../../sim/browser/messages.ts';
import type { SessionView } from '../../sim/browser/view.ts';
import type { Simulator } from './simulator/engine.ts';

/** Address of the program that simulates; the build knows it. */
declare const SIMULATOR_PROGRAM: string;

/** Browsers that know trusted types start a program only if a policy that the page was allowed vouches for its address. */
interface TrustedTypes {
  createPolicy(
    name: string,
    rules: { readonly createScriptURL: (address: string) => string },
  ): { createScriptURL(address: string): string };
}

let policy: Pick<ReturnType<TrustedTypes['createPolicy']>, 'createScriptURL'> | undefined;

/** @param program its address, where it is not a file beside the page. */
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
