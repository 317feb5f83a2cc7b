/** The queries about triggers. Nodes of other versions send the same names, so never rename one. */
import {
  fields,
  integer,
  listOf,
  nothing,
  query,
  text,
} from '../../../runtime/client/queries/query.ts';
import { seenIn } from '../core/seen-files.ts';
import { listBackfills, statusesOfTimes } from './backfill-views.ts';
import { findOlderJobs, findTriggers, findTriggersToStart, listTriggers } from './views.ts';
import { fileAdmission, watchedTriggers } from './watch-queries.ts';
import { runStarter } from './run-starter.ts';

const internal = { isInternal: true } as const;

export const triggerQueries = {
  triggers: query(nothing, listTriggers),
  trigger: query(text, findTriggers),
  triggerToStart: query(text, findTriggersToStart),
  olderJobs: query(text, findOlderJobs),
  backfills: query(text, listBackfills),
  timeStatuses: query(fields({ trigger: text, times: listOf(integer) }), statusesOfTimes),
  runStarter: query(text, runStarter, internal),
  watchedTriggers: query(text, watchedTriggers, internal),
  fileAdmission: query(fields({ trigger: text, digests: listOf(text) }), fileAdmission, internal),
  seenFiles: query(
    fields({ trigger: text, place: text }),
    (state, { trigger, place }) => seenIn(state, trigger, place),
    internal,
  ),
};
