/** Lists the merges that involve this node's cell, as reported by the leaders of both sides. */
import type { NodeId } from '../../../core/lib/ids.ts';
import type { MergeReport } from '../../../protocol/messages.ts';
import type { MergeView } from '../../api.ts';
import type { NodeRuntime } from '../../node-runtime.ts';

export function mergeViews({ cell, context, beacons }: NodeRuntime): MergeView[] {
  const views: MergeView[] = [];
  const add = (nodeId: NodeId, name: string, reports: readonly MergeReport[]): void => {
    for (const { obstacle, detail, ...report } of reports)
      if (report.from === cell || report.into === cell)
        views.push({
          nodeId,
          name,
          ...report,
          ...(obstacle === '' ? {} : { blocked: { code: obstacle, text: detail } }),
        });
  };
  add(context.self, context.init.name, context.merges.list());
  for (const known of beacons.nodes()) {
    const { node, name, merges = [] } = known.beacon;
    if (beacons.isFresh(known)) add(node, name, merges);
  }
  return views;
}
