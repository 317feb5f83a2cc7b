/** The reducer's rules for the log commands of triggers. */
import { recordAlert } from './alerts.ts';
import { stepBackfill } from './backfill/step.ts';
import { addBackfill, cancelBackfills } from './backfill/write.ts';
import { fire, fireJobs } from './fire.ts';
import { markTrigger } from './marks.ts';
import { forgetFiles } from './seen-files.ts';
import { reportWatcher } from './watchers.ts';
import { writeTrigger } from './write.ts';

export const triggerRules = {
  trigger: writeTrigger,
  fire,
  fireJobs,
  backfill: addBackfill,
  backfillCancel: cancelBackfills,
  backfillStep: stepBackfill,
  forgetFiles,
  watcher: reportWatcher,
  triggerAlert: recordAlert,
  triggerMark: markTrigger,
};
