/** Parses the wire format of server-sent events. This file has no side effects. */

export interface StreamEvent {
  readonly type: string;
  readonly id: string;
  readonly data: string;
}

/** An incremental parser that accepts text split at any point and returns the completed events. */
export class EventParser {
  #rest = '';

  push(text: string): StreamEvent[] {
    const parts = (this.#rest + text).split('\n\n');
    this.#rest = parts.pop() ?? '';
    return parts.flatMap((part) => {
      const fields = new Map<string, string>();
      for (const line of part.split('\n')) {
        const colon = line.indexOf(': ');
        if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 2));
      }
      const data = fields.get('data');
      return data === undefined
        ? []
        : [{ type: fields.get('event') ?? 'message', id: fields.get('id') ?? '', data }];
    });
  }
}
