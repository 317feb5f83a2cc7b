/** Searches the log of one module and of its services, and lists the parts that are unavailable. */
import { isSkeinError } from '../../../errors.ts';
import type { LogEventJson } from '../../../http/views/events.ts';
import type { LogReader } from '../../client/following/run-logs.ts';
import { LineMatcher, type Find } from './line-matcher.ts';

export interface Match {
  readonly service?: string;
  readonly attempt: number;
  readonly text: string;
}

export interface ModuleFindings {
  readonly matches: readonly Match[];
  /** The reasons why parts of the log were not searched. */
  readonly gaps: readonly string[];
}

/** Matches the marker in a stored log, and the one that precedes the end of a function's log. */
const TRUNCATION_MARKER = /^\n?\[\d+ bytes [^\]]*\]\n/;

const lossReasons = {
  node: 'was lost with',
  dropped: 'was discarded by',
  silent: 'is unavailable, because there is no response from',
} as const;

/** @throws SkeinError if the error is not specific to this log, such as API_UNREACHABLE. */
export async function searchModule(
  reader: LogReader,
  module: string,
  find: Find,
  matchesMax: number,
): Promise<ModuleFindings> {
  const matches: Match[] = [];
  const gaps: string[] = [];
  /** The execution that is being read, for the module itself and for each service. */
  const current = new Map<string | undefined, { fence: number; lines: LineMatcher }>();

  const take = (_module: string, event: LogEventJson, service?: string): void => {
    if (event.type === 'lost')
      gaps.push(`the log of attempt ${event.attempt} ${lossReasons[event.why]} node ${event.node}`);
    if (event.type !== 'output' || matches.length >= matchesMax) return;
    const { fence, attempt, offset, next, text, base64 = '' } = event;
    if (current.get(service)?.fence !== fence) {
      current.get(service)?.lines.end();
      const lines = new LineMatcher(find, (found) => {
        if (matches.length < matchesMax)
          matches.push({ ...(service !== undefined && { service }), attempt, text: found });
      });
      current.set(service, { fence, lines });
    }
    const { lines } = current.get(service)!;
    const bytes = text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
    // The marker of a truncation differs in length from the range of offsets that it covers.
    if (next - offset === bytes.length) return lines.take(bytes);
    lines.end();
    lines.take(Buffer.from(bytes.toString().replace(TRUNCATION_MARKER, '')));
    gaps.push(`part of the log of attempt ${attempt} was cut, because it was too long`);
  };

  try {
    await reader.read(module, take);
  } catch (error) {
    if (!isSkeinError(error, 'BLOB_NOT_FOUND') && !isSkeinError(error, 'RUN_NOT_FOUND'))
      throw error;
    gaps.push(error.message);
  }
  for (const { lines } of current.values()) lines.end();
  return { matches, gaps };
}
