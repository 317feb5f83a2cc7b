/** The tabs of the Triggers page. A trigger with several causes appears in each of their tabs. */
import type { TriggerSettings } from '../../records/automation/trigger.ts';
import type { IconName } from '../ui/icon.tsx';

export interface TriggerKind {
  readonly id: 'schedules' | 'repositories' | 'webhooks' | 'folders' | 'other';
  readonly label: string;
  readonly noun: string;
  readonly plural: string;
  readonly icon: IconName;
  /** The headings of the columns for the cause and the state. */
  readonly columns: readonly [string, string];
  readonly includes: (on: TriggerSettings) => boolean;
  readonly about: string;
}

export const triggerKinds: readonly TriggerKind[] = [
  {
    id: 'schedules',
    label: 'Schedules',
    noun: 'schedule',
    plural: 'schedules',
    icon: 'calendar',
    columns: ['Repeats', 'Next run'],
    includes: ({ schedule }) => schedule.length > 0,
    about: 'A schedule starts a pipeline at fixed times, even if one of your nodes is off.',
  },
  {
    id: 'repositories',
    label: 'Repositories',
    noun: 'repository trigger',
    plural: 'repository triggers',
    icon: 'commit',
    columns: ['Repository', 'State'],
    includes: ({ repository }) => repository !== undefined,
    about:
      'Each push, tag and pull request runs the pipeline of its own commit. To follow a repository, run `skein trigger add --repo URL`.',
  },
  {
    id: 'webhooks',
    label: 'Webhooks',
    noun: 'webhook',
    plural: 'webhooks',
    icon: 'hook',
    columns: ['Address', 'State'],
    includes: ({ webhook }) => webhook !== undefined,
    about:
      'A webhook starts a run for each signed request, such as a push to GitHub. Add its secret in Settings first.',
  },
  {
    id: 'folders',
    label: 'Watched directories',
    noun: 'watched directory',
    plural: 'watched directories',
    icon: 'folder',
    columns: ['Directory', 'State'],
    includes: ({ files }) => files !== undefined,
    about: 'A watched directory starts a run for each new file in it.',
  },
  {
    id: 'other',
    label: 'Other',
    noun: 'trigger',
    plural: 'triggers',
    icon: 'play',
    columns: ['Started by', 'State'],
    includes: ({ schedule, webhook, files, repository }) =>
      schedule.length === 0 && !webhook && !files && !repository,
    about: 'A stored pipeline without a schedule starts when you click Run now.',
  },
];
