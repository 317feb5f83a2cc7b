/** Chooses among the nodes' reports about an image. */
import { Hasher } from '../../core/lib/hash.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { ImageReply } from '../../protocol/blobs/blob-codec.ts';

export interface NodeReport extends Extract<ImageReply, { readonly type: 'imageReport' }> {
  readonly node: NodeId;
  /** When the name got its image, on the monotonic clock of the node that received the report. */
  readonly changedAt: number;
}

const ARCHITECTURES = new Map([
  ['x64', 'amd64'],
  ['ia32', '386'],
  ['ppc64', 'ppc64le'],
]);

/** Translates the name that Node.js has for a processor architecture to the one that images use. */
export function imageArchitecture(arch: string): string {
  return ARCHITECTURES.get(arch) ?? arch;
}

/** Returns the report of the most recently built or tagged image for an architecture. */
export function newest(
  reports: readonly NodeReport[],
  architecture: string,
): NodeReport | undefined {
  return reports
    .filter((report) => report.image !== '' && report.architecture === architecture)
    .toSorted((a, b) => b.changedAt - a.changedAt || (a.image < b.image ? -1 : 1))[0];
}

/** Returns a report of another image that may have been tagged after the chosen one. */
export function possiblyNewer(
  reports: readonly NodeReport[],
  chosen: NodeReport,
): NodeReport | undefined {
  return reports.find(
    ({ image, architecture, changedAt, ageDoubtMs = 0 }) =>
      image !== chosen.image &&
      architecture === chosen.architecture &&
      changedAt + ageDoubtMs > chosen.changedAt,
  );
}

/** Orders reports in the same way on every node, so that all send their request to one node. */
export function ranked(reports: readonly NodeReport[], key: string): NodeReport[] {
  return reports
    .map((report) => ({ report, rank: new Hasher().text(key).text(report.node).hex() }))
    .toSorted((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ report }) => report);
}
