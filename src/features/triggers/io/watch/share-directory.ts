/**
 * A watched directory on a share. A scan counts only if the share is healthy before and after it, so
 * an empty mount point never looks like an empty directory.
 */
import { join } from 'node:path';
import { readSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import type { ScannerRequest, ScannerResults } from './messages.ts';
import type { OpenDirectory } from './scanner-link.ts';

export interface ShareDirectoryPorts {
  /** Returns the root of a share on this node, or throws if the share is unavailable. */
  check(share: string): Promise<string>;
  open(path: string): OpenDirectory;
}

export class ShareDirectory implements OpenDirectory {
  readonly #text: string;
  readonly #ports: ShareDirectoryPorts;
  #opened: { readonly path: string; readonly directory: OpenDirectory } | undefined;
  #isClosed = false;

  /** @param text The directory as `share:NAME/PATH`. */
  constructor(text: string, ports: ShareDirectoryPorts) {
    this.#text = text;
    this.#ports = ports;
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#opened?.directory.isOpen !== false;
  }

  async request<Request extends ScannerRequest>(
    request: Request,
  ): Promise<ScannerResults[Request['type']]> {
    const result = await (await this.#checked()).request(request);
    await this.#checked();
    return result;
  }

  close(): void {
    if (!this.#isClosed) this.#opened?.directory.close();
    this.#isClosed = true;
  }

  /** Closes the directory if the share is unavailable, so that the watch starts over. */
  async #checked(): Promise<OpenDirectory> {
    try {
      const where = readSharePath(this.#text);
      if ('problem' in where) throw new Error(`it ${where.problem}`);
      const path = join(await this.#ports.check(where.name), where.path);
      if (this.#isClosed) throw new Error('its scan was interrupted');
      this.#opened ??= { path, directory: this.#ports.open(path) };
      if (this.#opened.path !== path) throw new Error(`it has moved to ${path}`);
      return this.#opened.directory;
    } catch (error) {
      this.close();
      throw error;
    }
  }
}
