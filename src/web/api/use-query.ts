/** An answer of the node inside a component. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { get, type Answers, type paths } from './api.ts';

/** @param everyMs asked for again so often; 0 = once. @returns undefined until it is there. */
export function useAnswer<Name extends keyof Answers>(
  name: Name,
  names: Parameters<(typeof paths)[Name]>,
  everyMs = 0,
): Answers[Name] | undefined {
  const answer = useSignal<Answers[Name] | undefined>(undefined);
  useEffect(() => {
    let isWanted = true;
    const look = (): void =>
      void get(name, ...names).then(
        (found) => {
          if (isWanted) answer.value = found;
        },
        // The line on top says when the node does not answer.
        () => undefined,
      );
    look();
    const timer = everyMs === 0 ? undefined : setInterval(look, everyMs);
    return () => {
      isWanted = false;
      clearInterval(timer);
    };
  }, [name, ...names, everyMs]);
  return answer.value;
}
