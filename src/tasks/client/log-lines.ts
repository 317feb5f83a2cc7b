/** Turns the log stream of a run into lines. After a reconnection, the stream starts over. */
import { StringDecoder } from 'node:string_decoder';
import type { SseEvent } from '../../client/sse-parser.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { SkeinError, type ErrorCode } from '../../errors.ts';
import type { LogEventJson } from '../../http/views/events.ts';
import { taskOfModule } from './run-facts.ts';
import type { LogLine } from './types.ts';

/** An incomplete line is yielded once it has this many characters. */
const LINE_LENGTH_MAX = 64 * 1024;

export async function* logLines(
  events: AsyncIterable<SseEvent>,
): AsyncGenerator<LogLine, void, void> {
  const logs = new Map<string, ModuleLog>();
  for await (const { event, data } of events) {
    if (event === 'problem') {
      const { code, detail } = JSON.parse(data) as { code: ErrorCode; detail: string };
      throw new SkeinError(code, detail);
    }
    if (event !== 'output' && event !== 'end') continue;
    const { module, ...logged } = JSON.parse(data) as LogEventJson & { module: string };
    const log = getOrCreate(logs, module, () => new ModuleLog());
    const task = taskOfModule(module);
    for (const text of logged.type === 'output' ? log.add(logged) : log.flush())
      yield { task, module, text };
  }
}

class ModuleLog {
  readonly #decoder = new StringDecoder();
  /** The number of bytes received of each execution, by its fence. */
  readonly #received = new Map<number, number>();
  #fence = 0;
  #incomplete = '';

  *add({
    fence,
    offset,
    next,
    text,
    base64 = '',
  }: Extract<LogEventJson, { type: 'output' }>): Generator<string> {
    const received = this.#received.get(fence) ?? 0;
    if (next <= received) return;
    this.#received.set(fence, next);
    if (fence !== this.#fence) yield* this.flush();
    this.#fence = fence;
    const bytes = text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
    const fresh = this.#decoder.write(bytes.subarray(Math.max(0, received - offset)));
    const lines = (this.#incomplete + fresh).split(/\r?\n/);
    this.#incomplete = lines.at(-1)!.length < LINE_LENGTH_MAX ? lines.pop()! : '';
    yield* lines;
  }

  *flush(): Generator<string> {
    const rest = this.#incomplete + this.#decoder.end();
    this.#incomplete = '';
    if (rest !== '') yield rest;
  }
}
