/** A hook that loads API data into a component. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { get, type ApiResponses, type paths } from './api.ts';

/**
 * Fetches an endpoint and returns the response, or undefined until it arrives.
 * @param everyMs The polling interval, or 0 to fetch once.
 */
export function useQuery<Name extends keyof ApiResponses>(
  name: Name,
  names: Parameters<(typeof paths)[Name]>,
  everyMs = 0,
): ApiResponses[Name] | undefined {
  const answer = useSignal<ApiResponses[Name] | undefined>(undefined);
  useEffect(() => {
    let isWanted = true;
    const look = (): void =>
      void get(name, ...names).then(
        (found) => {
          if (isWanted) answer.value = found;
        },
        // Ignore the error, because the page header already reports an unresponsive node.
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
