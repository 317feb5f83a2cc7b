/** Tests which occasions without a result are reported, for every combination of facts. */
import test from 'node:test';
import { decideReplacedRun } from '../../../../src/features/notifications/core/notify-replaced-run.ts';
import { decideSkippedOccasion } from '../../../../src/features/notifications/core/notify-skipped-occasion.ts';
import { skipReasons } from '../../../../src/records/automation/trigger.ts';
import { BOOLEANS, checkDecision, expensive } from '../../../support/decision-table.ts';

const kinds = ['schedule', 'webhook', 'files', 'manual'] as const;

test('a skipped occasion is reported once, unless it was chosen or will be tried again', () => {
  const failed = { outcome: ['refused', 'failed'] } as const;
  const late = { outcome: 'late' } as const;
  const blocked = { outcome: ['overlap', 'full'] } as const;
  const fullSchedule = { kind: 'schedule', outcome: 'full' } as const;
  const overlappingTime = { kind: 'schedule', outcome: 'overlap' } as const;
  checkDecision(decideSkippedOccasion, {
    facts: {
      kind: kinds,
      outcome: ['fired', ...skipReasons],
      isRepeat: expensive(BOOLEANS),
      isScheduleBlocked: expensive(BOOLEANS),
    },
    combinations: 176,
    rules: {
      reportOccasion: [
        { ...failed, isRepeat: false },
        { ...late, isRepeat: false },
        { ...blocked, kind: 'webhook', isRepeat: false },
        { ...fullSchedule, isRepeat: false },
      ],
      reportBlockedTimes: [{ ...overlappingTime, isRepeat: false, isScheduleBlocked: true }],
      silent: [
        { outcome: ['fired', 'paused', 'elsewhere', 'duplicate', 'fetching', 'ignored'] },
        { ...blocked, kind: ['files', 'manual'] },
        { ...overlappingTime, isRepeat: false, isScheduleBlocked: false },
        { ...failed, isRepeat: true },
        { ...late, isRepeat: true },
        { ...blocked, kind: ['schedule', 'webhook'], isRepeat: true },
      ],
    },
  });
});

test('a replaced run is reported if its work is lost, or if no run finishes any more', () => {
  const usual = { isLostBuild: false } as const;
  const byGroup = { ...usual, kind: ['webhook', 'files'], replacesOnOverlap: false } as const;
  const byOverlap = { ...usual, kind: ['webhook', 'files'], replacesOnOverlap: true } as const;
  checkDecision(decideReplacedRun, {
    facts: {
      kind: kinds,
      isLostBuild: expensive(BOOLEANS),
      replacesOnOverlap: expensive(BOOLEANS),
      isFollowedByOtherWork: expensive(BOOLEANS),
      isRepeatedlyReplaced: expensive(BOOLEANS),
    },
    combinations: 64,
    rules: {
      reportLostBuild: [{ isLostBuild: true }],
      reportDisplaced: [{ ...byOverlap, isFollowedByOtherWork: true }],
      reportRepeated: [
        { ...usual, kind: 'schedule', isRepeatedlyReplaced: true },
        { ...byGroup, isRepeatedlyReplaced: true },
        { ...byOverlap, isFollowedByOtherWork: false, isRepeatedlyReplaced: true },
      ],
      silent: [
        { ...usual, kind: 'manual' },
        { ...usual, kind: 'schedule', isRepeatedlyReplaced: false },
        { ...byGroup, isRepeatedlyReplaced: false },
        { ...byOverlap, isFollowedByOtherWork: false, isRepeatedlyReplaced: false },
      ],
    },
  });
});
