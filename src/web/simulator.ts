/** Starts the simulator, which runs a cluster of real node code in a web worker. */
import type { Conversion, Reply, Request } from '../../sim/browser/messages.ts';
import type { RunConverter, Simulator } from './simulator/engine.ts';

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
export function startSimulator(program = SIMULATOR_PROGRAM): Simulator & RunConverter {
  const { trustedTypes } = globalThis as { readonly trustedTypes?: TrustedTypes };
  const same = { createScriptURL: (address: string) => address };
  policy ??= trustedTypes?.createPolicy('skein', same) ?? same;
  return simulatorIn(new Worker(policy.createScriptURL(program)));
}

function simulatorIn(worker: Worker): Simulator & RunConverter {
  const waiting: { resolve: (answer: unknown) => void; reject: (error: Error) => void }[] = [];
  worker.addEventListener('message', ({ data }: MessageEvent<Reply>) => {
    const first = waiting.shift();
    if ('error' in data) first?.reject(new Error(data.error));
    else first?.resolve('view' in data ? data.view : data.converted);
  });
  worker.addEventListener('error', (event) => {
    for (const { reject } of waiting.splice(0))
      reject(new Error(event.message || 'The simulator failed to start'));
  });
  const send = <Answer>(request: Request | Conversion): Promise<Answer> =>
    new Promise((resolve, reject) => {
      waiting.push({ resolve: (answer) => resolve(answer as Answer), reject });
      worker.postMessage(request, []);
    });
  return {
    ask: send,
    pipelineOf: (spec) => send({ type: 'pipeline', spec }),
    settingsOf: (spec, ageMs) => send({ type: 'settings', spec, ageMs }),
    end: () => worker.terminate(),
  };
}
