/** The messages between a node and its scanner process. */
import type { FilesTrigger } from '../../../../records/automation/files.ts';
import type { ListedFile } from './lister.ts';
import type { Scan } from './scanner.ts';

export type ScannerRequest =
  | { readonly type: 'open'; readonly settings: FilesTrigger; readonly node: string }
  | { readonly type: 'scan' }
  | { readonly type: 'read'; readonly file: ListedFile; readonly offset: number }
  | { readonly type: 'absent'; readonly digests: readonly string[] }
  | { readonly type: 'close' };

export interface ScannerResults {
  readonly open: undefined;
  readonly scan: Scan;
  /** It is undefined if the file has changed or disappeared. */
  readonly read: Uint8Array | undefined;
  readonly absent: readonly string[];
  readonly close: undefined;
}

export interface ToScanner {
  readonly id: number;
  /** Identifies the watched directory. */
  readonly directory: number;
  readonly request: ScannerRequest;
}

export type FromScanner =
  | { readonly id: number; readonly result: ScannerResults[keyof ScannerResults] }
  | { readonly id: number; readonly error: string };
