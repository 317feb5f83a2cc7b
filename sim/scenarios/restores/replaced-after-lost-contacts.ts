/** Like `restored-after-lost-contacts`, but the standby has taken over when the nodes meet. */
import { TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { restoreAfterLostContacts } from './restored-after-lost-contacts.ts';

export const replacedAfterLostContacts: Scenario = {
  name: 'replaced-after-lost-contacts',
  description: 'a successor notices an image from before 2,000 lost contacts, and no run is lost',
  proof: { argument: 'It requires a full history of terms, and then the runs of both branches.' },
  scenery: TWO_NODES,
  play: (scene) => restoreAfterLostContacts(scene, true),
};
