/** Reads `--heartbeat-url`. The URL may be a secret, so no error quotes it. */
import { SkeinError } from '../errors.ts';

/** @throws SkeinError OPTION_INVALID */
export function parseHeartbeatUrl(url: string, origin = 'heartbeatUrl'): string {
  if (/^https?:\/\/\S+$/i.test(url) && URL.canParse(url)) return url;
  throw new SkeinError('OPTION_INVALID', `${origin}: the value is not an HTTP or HTTPS URL`, {
    option: origin,
    hint: 'Use the URL that your monitor gives you, such as https://monitor.example.org/ping/ID.',
  });
}
